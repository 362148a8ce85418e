import { existsSync, statSync } from 'node:fs'
import { copyFile, mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import pLimit from 'p-limit'

import { DeployError } from '#base/errors.ts'
import { goBuild } from '#binaries/go-build.ts'
import { folders } from '../folders.ts'
import { LabError } from '../process.ts'
import { debianRelease } from './debian.ts'
import { officialRelease } from './official.ts'
import { packRelease } from './tarball.ts'
import { architecture, minorOf, tarballName, wantedReleases } from './versions.ts'

export interface Release {
  version: string
  tarball: string
  /** The name of the source: official, debian or go. */
  source: string
}

export interface Releases {
  ready: Release[]
  skipped: { version: string; reason: string }[]
}

type Say = (line: string) => void
type DesiredState = { version: string; suite?: string }
type Source = { name: string; get(wanted: DesiredState, folder: string): Promise<void> }

/** Downloads or builds the missing releases. This takes a minute or two the first time. */
export async function prepareReleases(say: Say = () => {}, only?: readonly string[]): Promise<Releases> {
  const releases = wantedReleases.filter(({ version }) => only?.includes(version) ?? true)
  // A Go build uses all cores. With two at a time a download can continue beside a build.
  const limit = pLimit(2)
  const results = await Promise.all(releases.map((wanted) => limit(() => prepare(wanted, say))))
  return {
    ready: results.flatMap((result) => ('tarball' in result ? [result] : [])),
    skipped: results.flatMap((result) => ('reason' in result ? [result] : [])),
  }
}

/** Returns the releases in the cache, the oldest first, for tests that must not download any. */
export function cachedReleases(): Release[] {
  return wantedReleases.flatMap(({ version }) => {
    const cached = sources.map(({ name }) => cachedRelease(version, name)).find((release) => release !== undefined)
    return cached ?? []
  })
}

/** Returns any release, also one that `wantedReleases` does not contain. */
export async function oneRelease(version: string, say: Say = () => {}): Promise<Release> {
  const result = await prepare({ version }, say)
  if ('tarball' in result) return result
  throw new LabError(`etcd ${version} is not available on this machine: ${result.reason}`)
}

/** Returns the newest available release, and prepares no other. */
export async function newestAvailableRelease(say: Say = () => {}): Promise<Release> {
  const reasons: string[] = []
  for (const wanted of wantedReleases.toReversed()) {
    const result = await prepare(wanted, say)
    if ('tarball' in result) return result
    reasons.push(`${result.version}: ${result.reason}`)
  }
  throw new LabError(`no etcd release is available on this machine:\n${reasons.join('\n')}`)
}

const sources: Source[] = [
  { name: 'official', get: ({ version }, folder) => officialRelease(version, folder) },
  {
    name: 'debian',
    get: async ({ version, suite }, folder) => {
      if (suite === undefined) throw new Error('no Debian suite has this version')
      await debianRelease(version, suite, folder)
    },
  },
  {
    name: 'go',
    get: async ({ version }, folder) => {
      if (minorOf(version) < 5) throw new LabError(`the Go module proxy does not have etcd ${version}`)
      await packRelease(version, await goBuild({ version, arch: architecture }, folder), folder)
    },
  },
]

async function prepare(wanted: DesiredState, say: Say): Promise<Release | { version: string; reason: string }> {
  const { version } = wanted
  const reasons: string[] = []
  for (const source of sources) {
    const cached = cachedRelease(version, source.name)
    if (cached !== undefined) return cached
  }
  await mkdir(folders.releases, { recursive: true })
  await clearAbandoned()
  for (const source of sources) {
    const folder = await mkdtemp(join(folders.releases, `.v${version}-`))
    try {
      await source.get(wanted, folder)
      await publish(version, source.name, folder)
      say(`etcd ${version}: ready (${source.name})`)
      return { version, source: source.name, tarball: releasePath(version) }
    } catch (error) {
      reasons.push(`${source.name}: ${firstLine(error)}`)
    } finally {
      await rm(folder, { recursive: true, force: true })
    }
  }
  return { version, reason: reasons.join('; ') }
}

/** Deletes incomplete directories of killed runs. No run takes an hour. */
async function clearAbandoned(): Promise<void> {
  for (const name of await readdir(folders.releases)) {
    const folder = join(folders.releases, name)
    // A parallel build may just have removed its directory.
    const stats = statSync(folder, { throwIfNoEntry: false })
    if (!name.startsWith('.v') || stats === undefined || Date.now() - stats.mtimeMs < 3_600_000) continue
    await rm(folder, { recursive: true, force: true })
  }
}

function cachedRelease(version: string, source: string): Release | undefined {
  const complete = existsSync(join(folders.releases, `v${version}`, `from-${source}`))
  return complete ? { version, source, tarball: releasePath(version) } : undefined
}

/** Renames the complete directory into its place, so that the cache has no incomplete release after a kill or during a parallel run. */
async function publish(version: string, source: string, folder: string): Promise<void> {
  const staging = join(folder, 'whole')
  await mkdir(staging)
  for (const name of [tarballName(version), 'SHA256SUMS']) await copyFile(join(folder, name), join(staging, name))
  await writeFile(join(staging, `from-${source}`), '')
  const destination = join(folders.releases, `v${version}`)
  await rename(staging, destination).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOTEMPTY' && error.code !== 'EEXIST') throw error
  })
}

function releasePath(version: string): string {
  return join(folders.releases, `v${version}`, tarballName(version))
}

function firstLine(error: unknown): string {
  if (error instanceof DeployError) return `${error.message} (${error.answered})`
  const cause = error instanceof Error && error.cause instanceof Error ? ` (${error.cause.message})` : ''
  const message = error instanceof Error ? error.message : String(error)
  return message.split('\n').slice(0, 3).join(' ') + cause
}
