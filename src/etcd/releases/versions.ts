// The package's index would also load its parser of ranges, at every start.
import type SemVer from 'semver/classes/semver.js'
import coerce from 'semver/functions/coerce.js'

import { recommendedRelease } from './named-releases.ts'

/** The exact version of an inventory with warnings, or why it is invalid. */
export type VersionCheck = { version: string; warnings: string[] } | { message: string; next: string }

export function checkVersion(value: unknown): VersionCheck {
  const next = `give an exact version, for example ${recommendedRelease}`
  const version = typeof value === 'string' ? parseVersion(value) : undefined
  if (version === undefined) return { message: `${JSON.stringify(value)} is not an exact etcd version`, next }
  if (!atLeast(version, '3.3'))
    return { message: `etcd ${version} is older than 3.3, the oldest that is supported`, next }
  if (atLeast(version, '4'))
    return { message: `etcd ${version} is not supported; the newest supported minor version is ${newestSeries}`, next }
  const preReleaseWarnings =
    semVer(version).prerelease.length > 0 ? [`etcd ${version} is a pre-release; use it only for tests`] : []
  return { version, warnings: [...preReleaseWarnings, ...releaseAdvice(version)] }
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
  return semVer(a).compare(semVer(b))
}

/** Whether a version has the features of `minimum`. A pre-release counts as the release that it leads to. */
export function atLeast(version: string, minimum: string): boolean {
  return semVer(version).compareMain(semVer(minimum)) >= 0
}

/** `3.6.18` → `3.6`. */
export function minorSeries(version: string): string {
  const { major, minor } = semVer(version)
  return `${major}.${minor}`
}

export function sameSeries(a: string, b: string): boolean {
  return minorSeries(a) === minorSeries(b)
}

/** In older releases, gRPC over http sometimes fails on a port that also serves https (etcd issue 15495). */
export function sharesPortSafely(version: string): boolean {
  return atLeast(version, '3.5') ? atLeast(version, '3.5.8') : atLeast(version, '3.4.25')
}

/** Returns warnings about the minor version. advisories.ts has the bugs of single releases. */
export function releaseAdvice(version: string): string[] {
  if (!atLeast(version, '3.5'))
    return [`etcd ${version}: ${minorSeries(version)} is past its end of life and gets no more fixes; plan to upgrade`]
  if (!isUnknownRelease(version)) return []
  return [`etcd ${version} is newer than this etcd-deploy supports; it is treated like ${newestSeries}`]
}

/** Whether the minor version is newer than all that this program was written for. */
export function isUnknownRelease(version: string): boolean {
  return compareVersions(minorSeries(version), newestSeries) > 0
}

const newestSeries = '3.7'

/** Keeps only the suffixes of etcd's own pre-releases: a vendor's build such as `3.5.13-k3s1` is not older than `3.5.13`. */
function semVer(version: string): SemVer {
  const parsed = coerce(version, { loose: true, includePrerelease: /-(alpha|beta|rc)\.\d+$/.test(version) })
  if (parsed === null) throw new RangeError(`not a version: ${version}`)
  return parsed
}
