import { expect } from 'vitest'

import { hostOutput, labHost, onHost, type NodeName } from '../../lab/lab.ts'
import { lockIsFree } from '../kill/leftovers.ts'
import { expectHealthy } from '../support/cluster.ts'
import { eventText, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { untilHealthy } from '../support/until-healthy.ts'

export function nodesOf(...names: NodeName[]): Record<string, { address: string }> {
  return Object.fromEntries(names.map((name) => [name, { address: labHost(name).address }]))
}

/** Returns etcd's own member list. A member that has never started has no name. */
export async function listedMembers(host: NodeName): Promise<{ id: string; name: string; isLearner: boolean }[]> {
  const lines = (await hostOutput(host, 'etcdctl member list')).trim().split('\n')
  return lines
    .map((line) => line.split(', '))
    .map(([id = '', , name = '', , , learner]) => ({ id, name, isLearner: learner === 'true' }))
}

/** Expects these voters with equal data, no lock or record on their hosts, and `up` without changes. */
export async function expectIntact(site: Site, names: readonly NodeName[], hosts = names): Promise<void> {
  const [first = 'node1'] = hosts
  await expectHealthy(first)
  const members = await listedMembers(first)
  expect(members.map(({ name }) => name).toSorted()).toEqual(names)
  expect(members.filter(({ isLearner }) => isLearner)).toEqual([])
  const hashes = JSON.parse(await hostOutput(first, 'etcdctl endpoint hashkv --cluster -w json')) as {
    HashKV: { hash: number }
  }[]
  expect(hashes).toHaveLength(names.length)
  expect(new Set(hashes.map(({ HashKV }) => HashKV.hash)).size).toBe(1)
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(0)
  expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
  for (const host of hosts) {
    expect(await lockIsFree(host), `the lock of ${host}`).toBe(true)
    expect(await hostOutput(host, 'ls /var/lib/etcd-deploy/etcd'), host).not.toContain('operation.json')
  }
}

export async function untilBooted(host: NodeName): Promise<void> {
  await untilHealthy(async () => /running|degraded/.test((await onHost(host, 'systemctl is-system-running')).stdout))
  await untilHealthy(async () => (await onHost(host, 'systemctl is-active ssh || systemctl is-active sshd')).code === 0)
}
