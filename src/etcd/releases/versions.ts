/** The exact version of an inventory with warnings, or why it is invalid. */
export type VersionCheck = { version: string; warnings: string[] } | { message: string; next: string }

export function checkVersion(value: unknown): VersionCheck {
  const next = 'give an exact version, for example 3.6.18'
  const version = typeof value === 'string' ? parseVersion(value) : undefined
  if (version === undefined) return { message: `${JSON.stringify(value)} is not an exact etcd version`, next }
  if (!atLeast(version, '3.3'))
    return { message: `etcd ${version} is older than 3.3, the oldest that is supported`, next }
  if (atLeast(version, '4'))
    return { message: `etcd ${version} is not supported; the newest supported minor version is ${newestSeries}`, next }
  return { version, warnings: releaseAdvice(version) }
}

/** `v3.6.18` or `3.6.18` → `3.6.18`. Returns undefined for anything else, also for ranges and pre-releases. */
export function parseVersion(text: string): string | undefined {
  const match = /^v?((?:0|[1-9]\d{0,5})\.(?:0|[1-9]\d{0,5})\.(?:0|[1-9]\d{0,5}))$/.exec(text.trim())
  return match?.[1]
}

/** Compares versions for `sort`. Missing parts count as 0: `3.5` is `3.5.0`. */
export function compareVersions(a: string, b: string): number {
  const left = numbers(a)
  const right = numbers(b)
  return left[0] - right[0] || left[1] - right[1] || left[2] - right[2]
}

export function atLeast(version: string, minimum: string): boolean {
  return compareVersions(version, minimum) >= 0
}

/** `3.6.18` → `3.6`. */
export function minorSeries(version: string): string {
  const [major, minor] = numbers(version)
  return `${major}.${minor}`
}

export function sameSeries(a: string, b: string): boolean {
  return minorSeries(a) === minorSeries(b)
}

/** In older releases, gRPC over http sometimes fails on a port that also serves https (etcd issue 15495). */
export function sharesPortSafely(version: string): boolean {
  return atLeast(version, '3.5') ? atLeast(version, '3.5.8') : atLeast(version, '3.4.25')
}

/** Returns warnings about the minor version. preflight/releases/advisories.ts has the bugs of single releases. */
export function releaseAdvice(version: string): string[] {
  if (!atLeast(version, '3.5'))
    return [`etcd ${version}: ${minorSeries(version)} is past its end of life and gets no more fixes; plan to upgrade`]
  if (!isUnknown(version)) return []
  return [`etcd ${version} is newer than this etcd-deploy supports; it is treated like ${newestSeries}`]
}

/** Whether the minor version is newer than all that this program was written for. */
export function isUnknown(version: string): boolean {
  return compareVersions(minorSeries(version), newestSeries) > 0
}

const newestSeries = '3.7'

function numbers(version: string): [number, number, number] {
  const match = /^v?(\d+)(?:\.(\d+))?(?:\.(\d+))?/.exec(version)
  if (match === null) throw new RangeError(`not a version: ${version}`)
  return [Number(match[1]), Number(match[2] ?? 0), Number(match[3] ?? 0)]
}
