import { dirname } from 'node:path/posix'

import type { HostCluster, Node } from '#inventory/model.ts'

const hidden = {
  ProtectHome: ['/root', '/home', '/run/user'],
  PrivateTmp: ['/tmp', '/var/tmp'],
}
export type Hiding = keyof typeof hidden

/** The line of the unit that hides this path of the host from etcd. */
export function hiddenBy(path: string): Hiding | undefined {
  return (['ProtectHome', 'PrivateTmp'] as const).find((key) =>
    hidden[key].some((directory) => isWithin(path, directory)),
  )
}

/**
 * Returns the unit lines that let etcd write its log files, as the unit makes the file system read-only.
 * `LogsDirectory` creates /var/log/SERVICE. It would also change the owner of an existing directory, so other
 * directories are only made writable, and must exist.
 */
export function logLines({ service, paths }: HostCluster, { settings }: Node): string {
  const files = (settings['log-outputs'] ?? '').split(',').filter((output) => /^\/[\w/.+@-]+$/.test(output))
  const directories = [...new Set(files.map((file) => dirname(file.replaceAll(/\/+/g, '/'))))]
  const serviceLogDir = `/var/log/${service.name}`
  const others = directories.filter(
    (each) => ![serviceLogDir, '/'].includes(each) && !isWithin(each, paths.data) && hiddenBy(each) === undefined,
  )
  const created = directories.includes(serviceLogDir) ? `LogsDirectory=${service.name}\n` : ''
  return others.length === 0 ? created : `${created}ReadWritePaths=${others.map((each) => `-${each}`).join(' ')}\n`
}

function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(`${directory}/`)
}
