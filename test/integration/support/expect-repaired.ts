import { expect } from 'vitest'

import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { lockIsFree, listTemporaryFiles } from '../kill/leftovers.ts'
import { expectHealthy } from './cluster.ts'
import { summaryOf, eventText } from './run-events.ts'
import type { Site } from './site.ts'

/** Expects that `up` succeeds after the repair, that another `up` changes nothing, and that the failed run left nothing. */
export async function expectRepaired(site: Site): Promise<void> {
  const hosts = Object.keys(site.inventory.nodes) as NodeName[]
  const again = await site.run('up')
  expect(again.code, eventText(again)).toBe(0)
  await expectHealthy(hosts[0] ?? 'node1')
  const third = await site.run('up')
  expect(third.code, eventText(third)).toBe(0)
  expect(summaryOf(third), eventText(third)).toMatchObject({ changed: [], restarted: [] })
  for (const host of hosts) {
    expect(await lockIsFree(host), `the lock of ${host}`).toBe(true)
    expect(await readTemporaryOn(host), host).toBe('')
  }
  expect(listTemporaryFiles(site.folder)).toEqual([])
}

/** Returns incomplete files of interrupted transfers. */
export function readTemporaryOn(host: NodeName): Promise<string> {
  return hostOutput(host, "find / /run /var/lib/etcd /opt -xdev -name '*.etcd-deploy.[0-9]*' | sort -u")
}
