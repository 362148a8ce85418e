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
  await Promise.all(hosts.map((host) => hostOutput(host, holdJournalTimer)))
  // The job does not sync the removal of its scratch directory, as its next run begins with that.
  const changed = await changedByBlackout(site.folder, hosts, ['/var/backups/*/journal/.host-*/.work'])
  await Promise.all(hosts.map((host) => hostOutput(host, releaseJournalTimer)))
  expect(changed, `files before (-) and after (+) the power cut:\n${changed.join('\n')}\n`).toEqual([])
}

// The job of the backup journal would write between the two lists. /usr/lib is on no loop device, so the drop-in survives
// the cut without a sync, which would also save the files under test.
const job = 'etcd-backup-journal'
const dropIns = `/usr/lib/systemd/system/${job}.timer.d`
const holdJournalTimer = `if systemctl is-active --quiet ${job}.timer; then
  mkdir ${dropIns} && printf '[Unit]\\nConditionPathExists=!/\\n' >${dropIns}/hold.conf && systemctl stop ${job}.timer
  while systemctl list-jobs | grep -q ${job}.service; do sleep 0.2; done
fi`
const releaseJournalTimer = `if [ -d ${dropIns} ]; then rm -r ${dropIns} && systemctl daemon-reload && systemctl start ${job}.timer; fi`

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
