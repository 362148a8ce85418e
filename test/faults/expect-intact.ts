import { expect } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { difference, lockIsFree, listTemporaryFiles } from '../integration/kill/leftovers.ts'
import { summaryOf, eventText } from '../integration/support/run-events.ts'
import { openSiteStore } from '../integration/support/store.ts'
import { hostOutput } from '../lab/lab.ts'
import { archivedData, type FaultCluster } from './fault-cluster.ts'

const locks = '/run/etcd-deploy'
const tokenKey = '/etc/etcd/tls/token.key -rw------- etcd:etcd'
const maintainRecord = '/var/lib/etcd-deploy/etcd/maintain.json -rw------- root:root'
const revocationRecord = /^\+ \S+\/revocations\.json -rw------- root:root$/

interface Hash {
  HashKV: { hash: number }
}

/**
 * Expects that the cluster matches the inventory, that all members have equal data, and that no lock or temporary file is left.
 * `hasBooted`: a host lost its locks during a boot, and the next run creates them again.
 */
export async function expectIntact(
  cluster: FaultCluster,
  at: string,
  { hasBooted, attention }: { hasBooted: boolean; attention: string | undefined },
): Promise<void> {
  const up = await cluster.site.run('up')
  expect(up.code, `${at}\n${eventText(up)}`).toBe(0)
  expect(summaryOf(up), `${at}\n${eventText(up)}`).toMatchObject({ changed: [], restarted: [] })
  const status = await cluster.site.run('status')
  expect(status.code, `${at}\n${status.stdout}`).toBe(attention === undefined ? 0 : 4)
  const { warnings } = JSON.parse(status.stdout) as ClusterStatus
  const serious = warnings.flatMap(({ severity, message }) => (severity === 'note' ? [] : message))
  expect(serious, at).toEqual(attention === undefined ? [] : [attention])
  expect(await hostOutput('node1', 'etcdctl alarm list'), at).toBe('')
  const hashes = JSON.parse(await hostOutput('node1', 'etcdctl endpoint hashkv --cluster -w json')) as Hash[]
  expect(new Set(hashes.map(({ HashKV: { hash } }) => hash)).size, `${at}: ${JSON.stringify(hashes)}`).toBe(1)
  for (const { host, expected, now: actual } of await cluster.files()) {
    const isWithoutLocks = hasBooted && !actual.includes(locks)
    if (!isWithoutLocks) expect(await lockIsFree(host), `${at}: the lock of ${host}`).toBe(true)
    const other = difference(expected, actual).filter(
      (line) =>
        !(line.startsWith('+ ') && archivedData.test(line.slice(2))) &&
        !(cluster.site.inventory.auth !== undefined && line === `+ ${tokenKey}`) &&
        !(cluster.site.inventory.tls?.signer !== undefined && line === `+ ${maintainRecord}`) &&
        !revocationRecord.test(line) &&
        !(isWithoutLocks && line.startsWith(`- ${locks}`)),
    )
    expect(other, `${at}: what is on ${host}: ${other.join('; ')}`).toEqual([])
  }
  expect(listTemporaryFiles(cluster.site.folder), at).toEqual([])
  expect((await openSiteStore(cluster.site)).records.formed?.clusterId, `${at}: pki/ remembers the cluster`).toMatch(
    /^[0-9a-f]+$/,
  )
}
