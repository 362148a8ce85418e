import { dirname } from 'node:path/posix'

import type { HostCluster, Node } from '#inventory/model.ts'

const hidden = {
  ProtectHome: ['/root', '/home', '/run/user'],
  PrivateTmp: ['/tmp', '/var/tmp'],
}
export type Hiding = keyof typeof hidden

/** The line of the unit that hides this path of the host from etcd. */
export function hiddenBy(path: string): Hiding | undefined {
  return (['ProtectHome', 'PrivateTmp'] as const).find((key) => hidden[key].some((place) => isWithin(path, place)))
}

/**
 * Lines for the directories of etcd's log files, because the unit makes the file system read-only. systemd creates the
 * one in /var/log that has the name of the service. It would also change the owner of an existing one, so any other
 * must exist.
 */
export function logLines({ service, paths }: HostCluster, { settings }: Node): string {
  const files = (settings['log-outputs'] ?? '').split(',').filter((output) => /^\/[\w/.+@-]+$/.test(output))
  const directories = [...new Set(files.map((file) => dirname(file.replaceAll(/\/+/g, '/'))))]
  const own = `/var/log/${service.name}`
  const others = directories.filter(
    (each) => ![own, '/'].includes(each) && !isWithin(each, paths.data) && hiddenBy(each) === undefined,
  )
  const created = directories.includes(own) ? `LogsDirectory=${service.name}\n` : ''
  return others.length === 0 ? created : `${created}ReadWritePaths=${others.map((each) => `-${each}`).join(' ')}\n`
}

function isWithin(path: string, place: string): boolean {
  return path === place || path.startsWith(`${place}/`)
}
