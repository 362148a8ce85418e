import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect } from 'vitest'

import { loadClients } from '../../integration/support/cluster.ts'
import { expectWritten, makeLarge, writeEverywhere, type Writer } from '../../integration/support/large-database.ts'
import { hideHosts, nodesInFile, ownEtcdctl, untilLeaderless } from '../../integration/support/lost-hosts.ts'
import { expectDone } from '../../integration/support/run-events.ts'
import { copyFolder } from '../../integration/support/site.ts'
import { openSiteStore } from '../../integration/support/store.ts'
import { untilHealthy } from '../../integration/support/until-healthy.ts'
import { hostOutput, onHost, type NodeName } from '../../lab/lab.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'
import { takeLock } from './lock.ts'

const lost: NodeName[] = ['node2', 'node3']
/** The certificates are among them, as the `pki/` of the old cluster does not know those that `recover` issues. */
const ofOldCluster =
  '/etc/etcd /etc/etcd-admin /etc/etcd-backup/settings /usr/local/bin/etcdctl /var/lib/etcd-deploy/etcd/formed.json'

export const recoverOperations: readonly Operation[] = [
  {
    command: 'recover',
    clients: 'none',
    once: true,
    long: true,
    leavesOther: true,
    async begin({ site }) {
      const value = String(Date.now())
      await hostOutput('node1', `${ownEtcdctl} put recovered ${value}`)
      const files = await hostOutput('node1', `tar -czP ${ofOldCluster} | base64`)
      const pki = mkdtempSync(join(tmpdir(), 'pki-'))
      copyFolder(site.pki, pki)
      const bringBack = await hideHosts(lost)
      await Promise.all(lost.map((host) => hostOutput(host, 'pkill -KILL -x etcd; systemctl stop etcd')))
      await untilLeaderless('node1')
      return {
        args: ['--gone', lost.join(','), '--yes'],
        survivor: 'node1',
        async end() {
          await untilHealthy(async () => (await onHost('node1', 'etcdctl endpoint health')).code === 0)
          expect(await hostOutput('node1', 'etcdctl get recovered --print-value-only')).toBe(`${value}\n`)
          expect(nodesInFile(site)).toEqual(['node1'])
          expect((await openSiteStore(site)).records.ended).toMatchObject(lost.map((name) => ({ name, gone: true })))
          await expectDone(site.run('plan'))
          // The old cluster runs again, which proves that the renamed data is intact.
          await bringBack()
          site.edit({})
          rmSync(site.pki, { recursive: true })
          // The directory of the controller may be on a disk of its own.
          copyFolder(pki, site.pki)
          rmSync(pki, { recursive: true })
          await hostOutput(
            'node1',
            `set -e; systemctl stop etcd; cd /var/lib/etcd; rm -r member; mv -T "$(ls -d member.2* | tail -n 1)" member; echo '${files}' | base64 -d | tar -xzP`,
          )
          await Promise.all(hosts.map((host) => hostOutput(host, 'systemctl start etcd')))
        },
      }
    },
  },
  {
    command: 'recover',
    variant: 'a large database',
    clients: 'none',
    once: true,
    long: true,
    leavesOther: true,
    async begin({ site }) {
      await makeLarge(site)
      // The hosts stay, so that they join the first member again.
      const loseData = 'systemctl kill -s KILL etcd; systemctl stop etcd; rm -r /var/lib/etcd/member'
      await Promise.all(lost.map((host) => hostOutput(host, loseData)))
      await untilLeaderless('node1')
      const writer = writeEverywhere(await loadClients(site))
      return { args: ['--yes'], end: () => expectAllData(writer) }
    },
  },
  {
    command: 'snapshot restore',
    variant: 'a large file',
    clients: 'none',
    once: true,
    long: true,
    leavesOther: true,
    async begin({ site }) {
      const file = join(site.folder, 'large.db')
      await makeLarge(site)
      const expectLeaseEnded = await takeLock()
      await expectDone(site.run(['snapshot save', file]))
      await expectDone(site.run(['down', '--yes']))
      const writer = writeEverywhere(await loadClients(site))
      return { args: [file], end: () => expectAllData(writer).then(expectLeaseEnded) }
    },
  },
]

/** The first member acknowledges writes long before the end, which a second restore would lose. */
async function expectAllData(writer: Writer): Promise<void> {
  await writer.untilAcknowledged()
  const acknowledged = await writer.stop()
  for (const host of hosts) {
    await expectWritten(host, acknowledged)
    expect(await hostOutput(host, `${ownEtcdctl} get large/ --prefix --keys-only | grep -c .`), host).toBe('36\n')
  }
}
