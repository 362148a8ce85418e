import { globSync, readFileSync } from 'node:fs'

import { importsIn, type Import } from '../imports/read.ts'
import { labRelease, usualRelease } from '../lab/releases/versions.ts'
import type { Test } from '../results/record.ts'
import { runsAlone } from './schedule.ts'
import { hashOfFiles } from './where-run.ts'

/** `npm test` runs this file, which uses each command once. It needs only these hosts and releases. */
export const everyCommand = { file: pathOf('matrix/brief'), hosts: 3, releases: [usualRelease, labRelease['3.7']] }

export interface LabTest extends Test {
  file: string
}

/** A file has a result for each `tier` that runs it: `full`, `release`, or another suite. */
export function labTests(tier: string, files: readonly string[]): LabTest[] {
  return files.map((file) => ({
    id: labTestId(tier, file),
    file,
    fileHash: hashOfFiles(ownFiles(file)),
    isAlone: runsAlone(file),
  }))
}

/** The file of a cell has only its number, so the scenario and the table count as its own. */
function ownFiles(file: string): string[] {
  if (!file.includes('/matrix/')) return [file]
  return [file, ...globSync('test/integration/matrix/**/*.ts', { exclude: ['**/*.test.ts'] })]
}

export function labTestId(tier: string, file: string): string {
  return `${tier} ${file.replace(/^test\/integration\/(.*)\.test\.ts$/, '$1')}`
}

/** The files of `npm run test:full`. */
export function fullFiles(): string[] {
  return allFiles().filter((file) => !file.endsWith('.release.test.ts'))
}

/** The files that test more in `npm run test:release`, on the usual hosts. */
export function releaseFiles(): string[] {
  const elsewhere = Object.values(otherSuites).flat()
  return allFiles().filter((file) =>
    file.endsWith('.release.test.ts') ? !elsewhere.includes(file) : asksForTier(file),
  )
}

/** These commands depend most on the host's systemd. down.test.ts also tests `restart`, and settings.test.ts the rolling restart of `up`. */
const ofSystemd = [
  'cluster/up',
  'cluster/settings',
  'cluster/down',
  'certificates/rotate-certs.alone',
  'distributions/static-releases.release',
]

/**
 * What `test:release` repeats on other systems. Without internet, the lab's etcd 3.4 and 3.5 for the upgrades come from packages that
 * need a newer glibc than Debian 11 has.
 */
export const otherSuites = {
  bullseye: ofSystemd.map(pathOf),
  trixie: [...ofSystemd, 'upgrade/upgrade'].map(pathOf),
  // The matrix has each command with the uutils. These add the secrecy of the sudo password, the lock, and the retention of backups.
  uutils: ['cluster/secrets', 'host/lock', 'backups/backup'].map(pathOf),
}

const parsed = new Map<string, Import[]>()

/** Follows the imports within test/integration, as a helper may ask for the test. */
function asksForTier(file: string, visited = new Set<string>()): boolean {
  if (visited.has(file) || !file.startsWith('test/integration/')) return false
  visited.add(file)
  const imported = parsed.get(file) ?? importsIn(file, readFileSync(file, 'utf8'))
  parsed.set(file, imported)
  return file.endsWith('/support/tier.ts') || imported.some(({ target = '' }) => asksForTier(target, visited))
}

export function allFiles(): string[] {
  return globSync('test/integration/**/*.test.ts').toSorted()
}

function pathOf(name: string): string {
  return `test/integration/${name}.test.ts`
}
