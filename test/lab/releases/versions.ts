/** The exact release of each series, the oldest first, so that a test means the same on every machine. */
export const labRelease = {
  '3.3': '3.3.25',
  '3.4': '3.4.23',
  '3.5': '3.5.37',
  '3.6': '3.6.18',
  '3.7': '3.7.5',
} as const

/** The release of every test whose subject is not the release. */
export const usualRelease: string = labRelease['3.6']

/** For tests that must move on with each new series. An upgrade cannot skip one, so it needs both of these. */
export const [secondNewestRelease, newestRelease] = Object.values<string>(labRelease).slice(-2) as [string, string]

/** The Debian suites that have a release. Without internet, 3.3 and 3.4 come only from there, because the Go module proxy lacks them. */
const debianSuites: Record<string, string> = {
  '3.3.25': 'bullseye',
  '3.4.23': 'bookworm',
  '3.5.16': 'trixie',
  '3.5.30': 'sid',
}

/** All releases that the lab prepares, the oldest first. */
export const wantedReleases: readonly { version: string; suite?: string }[] = [
  ...Object.entries(debianSuites).map(([version, suite]) => ({ version, suite })),
  ...Object.values(labRelease)
    .filter((version) => !(version in debianSuites))
    .map((version) => ({ version })),
]

export const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64'

export function tarballName(version: string, arch = architecture): string {
  return `etcd-v${version}-linux-${arch}.tar.gz`
}

/** etcdutl exists since 3.5. */
export function programsOf(version: string): string[] {
  return minorOf(version) < 5 ? ['etcd', 'etcdctl'] : ['etcd', 'etcdctl', 'etcdutl']
}

export function minorOf(version: string): number {
  return Number(version.split('.')[1])
}
