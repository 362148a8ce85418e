import type { PathOptions } from '../define.ts'
import type { Partly } from '../partly.ts'

/** Directories that can contain everything, as in older guides. */
export const pathPresets = ['/opt/etcd', '/usr/local/etcd'] as const
export type PathPreset = (typeof pathPresets)[number]

/** Returns the directories that the inventory sets one by one. */
export function pathOptions(paths: Partly<PathPreset | PathOptions> | undefined): Partly<PathOptions> {
  return typeof paths === 'object' ? paths : {}
}

/** Returns the defaults for directories that the inventory does not set one by one. */
export function defaultPaths(paths: Partly<PathPreset | PathOptions> | undefined): typeof systemPaths {
  if (typeof paths !== 'string') return systemPaths
  return { bin: `${paths}/bin`, config: `${paths}/config`, data: `${paths}/data` }
}

export const systemPaths = { bin: '/opt/etcd/bin', config: '/etc/etcd', data: '/var/lib/etcd' }
