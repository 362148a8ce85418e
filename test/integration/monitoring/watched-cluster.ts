import { expect, onTestFinished, type TestContext } from 'vitest'

import type { Inventory } from '#inventory/define.ts'
import { labReset, type NodeName } from '../../lab/lab.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { patiently, prometheusPackages, watch } from './prometheus.ts'

export const hosts: NodeName[] = ['node1', 'node2', 'node3']

/** Forms a cluster that Prometheus scrapes until the test ends. */
export async function watchedCluster(skip: TestContext['skip'], keys: Partial<Inventory>) {
  const packages = await prometheusPackages()
  if ('reason' in packages) skip(packages.reason)
  await labReset(hosts)
  const site = await newSite({ nodes: hosts })
  onTestFinished(() => site.remove())
  site.edit(keys)
  await expectDone(site.run('up'))
  const prometheus = await watch(site)
  await prometheus.cron()
  const expectOnly = (...names: string[]) =>
    expect.poll(async () => withoutLatency(await prometheus.alerts()), patiently).toEqual(names)
  return { site, ...prometheus, expectOnly }
}

/** The disk and the processors of the test machine may really be slow, which also changes the result of `status`. */
function withoutLatency(alerts: string[]): string[] {
  return alerts.filter((name) => !/Durations|Slow|ClusterUnhealthy/.test(name))
}
