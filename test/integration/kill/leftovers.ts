import { readdirSync } from 'node:fs'

import { hostOutput, type NodeName } from '../../lab/lab.ts'

/**
 * Lists the names, modes and owners of all files of etcd-deploy on a host, and stopped processes. The list must be the same whether or
 * not a run was killed and repeated.
 */
export function listFiles(host: NodeName): Promise<string> {
  return hostOutput(
    host,
    `find /etc/etcd /etc/etcd-admin /opt/etcd /etc/systemd/system /usr/local/bin /var/lib/etcd-deploy /run/etcd-deploy \\
       -printf '%p %M %u:%g\\n' | sort
     find /var/lib/etcd -maxdepth 2 -printf '%p %M %u:%g\\n' | sort
     find / /run -xdev -name '*.etcd-deploy.*'
     ps -eo stat=,args= | grep '^T' || :`,
  )
}

/** Returns the lines that only one list has: additional files (+) and missing files (-). */
export function difference(before: string | undefined, after: string): string[] {
  const [had, has] = [before ?? '', after].map((text) => new Set(text.split('\n')))
  return [
    ...[...(has ?? [])].filter((line) => had?.has(line) !== true).map((line) => `+ ${line}`),
    ...[...(had ?? [])].filter((line) => has?.has(line) !== true).map((line) => `- ${line}`),
  ]
}

/** Returns temporary files and operation records in the directory of the controller. */
export function listTemporaryFiles(folder: string): string[] {
  return readdirSync(folder, { recursive: true })
    .map(String)
    .filter((path) => /(^|\/)\.new-|\.tmp$|operation\.json$/.test(path))
}

/** Checks whether another controller could take the lock now. */
export async function lockIsFree(host: NodeName): Promise<boolean> {
  const tried = `test ! -e holder && flock -n controller.lock flock -n scripts.lock echo free || echo held`
  return (await hostOutput(host, `cd /run/etcd-deploy/etcd && ${tried}`)) === 'free\n'
}
