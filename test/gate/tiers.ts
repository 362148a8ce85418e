import { globSync, readFileSync } from 'node:fs'

/** `npm test` runs these: each command once, and the promises that only real hosts can show. */
export const everyRun = [
  'every-command',
  'cluster/up',
  'cluster/settings',
  'cluster/secrets',
  'cluster/refusals',
  'cluster/interrupted',
  'host/lock',
].map(pathOf)

/** The files of `npm run test:full`. */
export function fullFiles(): string[] {
  return allFiles().filter((file) => !file.endsWith('.release.test.ts'))
}

/** The files that test more in `npm run test:release`. */
export function releaseFiles(): string[] {
  return allFiles().filter(
    (file) => file.endsWith('.release.test.ts') || readFileSync(file, 'utf8').includes('support/tier.ts'),
  )
}

/** These commands depend most on the host's systemd. down.test.ts also tests `restart`, and settings.test.ts the rolling restart of `up`. */
const ofSystemd = [
  'cluster/up',
  'cluster/settings',
  'cluster/down',
  'certificates/rotate-certs',
  'distributions/static-releases.release',
]

/**
 * What `test:release` repeats on Debian 11 and 13. Without internet, the lab's etcd 3.4 and 3.5 for the upgrades come from packages that
 * need a newer glibc than Debian 11 has.
 */
export const otherSuites = {
  bullseye: ofSystemd.map(pathOf),
  trixie: [...ofSystemd, 'upgrade/upgrade'].map(pathOf),
}

function allFiles(): string[] {
  return globSync('test/integration/**/*.test.ts').toSorted()
}

function pathOf(name: string): string {
  return `test/integration/${name}.test.ts`
}
