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
  const trial = maturity(version) < 0 ? [`etcd ${version} is a pre-release; use it only for tests`] : []
  return { version, warnings: [...trial, ...releaseAdvice(version)] }
}

/** `v3.6.18` or `3.6.18` → `3.6.18`. Also accepts pre-releases such as `3.8.0-rc.0`, but no ranges. */
export function parseVersion(text: string): string | undefined {
  const match =
    /^v?((?:0|[1-9]\d{0,5})\.(?:0|[1-9]\d{0,5})\.(?:0|[1-9]\d{0,5})(?:-(?:alpha|beta|rc)\.(?:0|[1-9]\d?))?)$/.exec(
      text.trim(),
    )
  return match?.[1]
}

/** The version for an inventory, without the suffix of a vendor's build: `3.5.13-k3s1` → `3.5.13`. */
export function releaseIn(reported: string): string {
  return parseVersion(reported) ?? reported.replace(/[-+].*/, '')
}

/** Compares versions for `sort`. Missing parts count as 0: `3.5` is `3.5.0`. A release follows its pre-releases. */
export function compareVersions(a: string, b: string): number {
  return compareNumbers(a, b) || maturity(a) - maturity(b)
}

/** Whether a version has the features of `minimum`. A pre-release counts as the release that it leads to. */
export function atLeast(version: string, minimum: string): boolean {
  return compareNumbers(version, minimum) >= 0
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

const stages = ['alpha', 'beta', 'rc']

/** Orders the pre-releases of one release, and that release after them. */
function maturity(version: string): number {
  const [, stage, number] = /-(alpha|beta|rc)\.(\d\d?)$/.exec(version) ?? []
  return stage === undefined ? 0 : 100 * (stages.indexOf(stage) - stages.length) + Number(number)
}

function compareNumbers(a: string, b: string): number {
  const [left, right] = [numbers(a), numbers(b)]
  return left[0] - right[0] || left[1] - right[1] || left[2] - right[2]
}

function numbers(version: string): [number, number, number] {
  const match = /^v?(\d+)(?:\.(\d+))?(?:\.(\d+))?/.exec(version)
  if (match === null) throw new RangeError(`not a version: ${version}`)
  return [Number(match[1]), Number(match[2] ?? 0), Number(match[3] ?? 0)]
}
