/**
 * One exact version for each supported minor version, and three for 3.5, so that a test means the same on every machine. `suite` is the
 * Debian release with this version. Without internet, 3.3 and 3.4 are only available there, because the Go module proxy lacks them.
 */
export const wantedReleases = [
  { version: '3.3.25', suite: 'bullseye' },
  { version: '3.4.23', suite: 'bookworm' },
  { version: '3.5.16', suite: 'trixie' },
  { version: '3.5.30', suite: 'sid' },
  { version: '3.5.37' },
  { version: '3.6.18' },
  { version: '3.7.5' },
] as const satisfies { version: string; suite?: string }[]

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
