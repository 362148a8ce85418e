import { expect } from 'vitest'

import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { controllerDisk, cutPower } from '../../lab/power.ts'
import { mustRun } from '../../lab/process.ts'
import { difference } from '../kill/leftovers.ts'
import { bootHost } from './boot-host.ts'
import type { Site } from './site.ts'

/** Cuts the power of these hosts and of the controller, and boots the hosts. `endRun` kills a frozen run of the controller. */
export async function blackout(hosts: readonly NodeName[], endRun?: () => Promise<unknown>): Promise<void> {
  await cutPower(hosts)
  await endRun?.()
  await cutPower([controllerDisk])
  await Promise.all(hosts.map(bootHost))
  await Promise.all(hosts.map((host) => hostOutput(host, untilStarted)))
}

/** A member without a quorum never becomes ready. */
const untilStarted = 'for _ in $(seq 50); do systemctl list-jobs | grep -q service || break; sleep 0.2; done'

/** Expects that a blackout changes no file on the hosts and in the directory of the controller. */
export async function expectAllSaved(site: Site, hosts: readonly NodeName[]): Promise<void> {
  // A timer may run the job of the backup journal at any time, also right after the boot.
  const all = await changedByBlackout(site.folder, hosts, ['/var/backups/*/journal/.work'])
  const changed = all.filter((line) => !/^\+ .* \/var\/backups\/\S+\/journal\b/.test(line))
  expect(changed, `files before (-) and after (+) the power cut:\n${changed.join('\n')}\n`).toEqual([])
}

/** Returns the files that differ, as they were before (-) and after (+). `folder` is that of the controller. */
export async function changedByBlackout(
  folder: string,
  hosts: readonly NodeName[],
  ignored: readonly string[] = [],
): Promise<string[]> {
  const onHost = describe(
    `${folders} ${[...changing, ...ignored].map((path) => `-path '${path}' -prune -o`).join(' ')}`,
  )
  const list = async (): Promise<string> => {
    const onHosts = hosts.map(async (host) => (await hostOutput(host, onHost)).replaceAll(/^(?=.)/gm, `${host} `))
    const onController = mustRun('sh', ['-c', describe('. -path ./state -prune -o')], { cwd: folder })
    return (await Promise.all([...onHosts, onController])).join('')
  }
  const before = await list()
  await blackout(hosts)
  return difference(before, await list())
}

/** Lists names, modes, owners, targets of links and contents. Reading a file does not save it. */
function describe(find: string): string {
  return `find ${find} -printf '%p %M %U:%G %l\\n'; find ${find} -type f -exec cksum {} +`
}

/** A boot changes the first three, and a running etcd the others. */
const changing = ['/etc/ssh', '/etc/machine-id', '/etc/.updated', '/var/lib/etcd/member/*', '*/was-ready']
const folders = '/etc /opt /usr/local $(ls -d /var/lib/etcd* /var/backups)'
