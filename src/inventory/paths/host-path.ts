import { quoted } from '../network/address.ts'

/**
 * Returns why a path on the hosts is not allowed, or undefined. Paths are written to the systemd unit, to a shell
 * command in it and to etcd's flags, so only characters without a special meaning in all of them are allowed.
 */
export function hostPathProblem(path: string): string | undefined {
  if (!path.startsWith('/')) return `${quoted(path)} is not absolute: paths on the hosts begin with /`
  const odd = /[^A-Za-z0-9/._+@-]/u.exec(path)?.[0]
  if (odd !== undefined) {
    const what = odd === ' ' ? 'a space' : quoted(odd)
    return `${quoted(path)} contains ${what}, which systemd would misread: use only letters, digits, . _ - + @`
  }
  if (path.split('/').some((part) => part === '.' || part === '..'))
    return `${quoted(path)} contains . or ..: write the full path`
  if (canonicalPath(path) === '/') return 'etcd cannot use the root directory'
  return undefined
}

/** Removes doubled and trailing slashes. */
export function canonicalPath(path: string): string {
  return path.replace(/\/+/g, '/').replace(/(?<=.)\/$/, '')
}

export function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`)
}

const system = [
  'bin',
  'boot',
  'dev',
  'etc',
  'home',
  'lib',
  'lib64',
  'media',
  'mnt',
  'opt',
  'proc',
  'root',
  'run',
  'sbin',
  'srv',
  'sys',
  'tmp',
]
const belowSystem = [
  'etc/systemd',
  'usr',
  'usr/bin',
  'usr/lib',
  'usr/local',
  'usr/local/bin',
  'usr/sbin',
  'var',
  'var/lib',
  'var/log',
  'var/tmp',
]
const sharedFolders = new Set([...system, ...belowSystem].map((path) => `/${path}`))
const volatileFolders = ['/dev', '/proc', '/run', '/sys', '/tmp', '/var/run', '/var/tmp']

/** Returns why etcd cannot use a directory. etcd-deploy sets its mode and owner, and it must survive a reboot. */
export function managedFolderProblem(path: string, kind: 'config' | 'data'): string | undefined {
  const folder = canonicalPath(path)
  if (sharedFolders.has(folder)) return `${folder} belongs to the system: use a directory that is only for etcd`
  const home = ['/home', '/root'].find((parent) => isWithin(folder, parent))
  if (home !== undefined)
    return `the etcd service cannot read ${home} (ProtectHome): use another directory, such as /var/lib/etcd`
  const volatile = volatileFolders.find((parent) => isWithin(folder, parent))
  if (volatile !== undefined) {
    const why =
      kind === 'data' ? 'the member would lose its data' : 'the member would lose its settings and certificates'
    return `files in ${volatile} can be deleted at boot: ${why}`
  }
  return undefined
}
