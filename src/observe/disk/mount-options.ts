import type { ReachedHost } from '../state.ts'

/** Returns whether the path's file system is mounted read-only or forbids running programs, and else undefined. */
export function restrictionOf(
  written: string,
  hostState: Pick<ReachedHost, 'mounts' | 'restricted' | 'links'>,
): 'ro' | 'noexec' | undefined {
  return hostState.restricted?.get(mountOf(written, hostState))
}

/** The mount point of the file system that has this path. */
export function mountOf(written: string, hostState: Pick<ReachedHost, 'mounts' | 'links'>): string {
  const path = realPath(written, hostState)
  const below = hostState.mounts.filter((mount) => mount === '/' || path === mount || path.startsWith(`${mount}/`))
  return below.reduce((longest, each) => (each.length >= longest.length ? each : longest), '')
}

/** Follows the links that distributions have in place of standard directories, and those above the data. */
export function realPath(path: string, { links }: Pick<ReachedHost, 'links'>): string {
  const [link = '', target = ''] = [...(links ?? [])].findLast(([each]) => `${path}/`.startsWith(`${each}/`)) ?? []
  return target + path.slice(link.length)
}

/** `srv-etcd\x2ddata.mount` → `/srv/etcd-data`. */
export function mountPointOf(unit: string): string | undefined {
  return /^(.+)\.(?:auto)?mount$/
    .exec(`-${unit}`)?.[1]
    ?.replaceAll('-', '/')
    .replaceAll(/\\x([\da-f]{2})/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
}
