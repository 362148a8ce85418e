import { expect, onTestFinished } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { loadClientsAt } from '../support/cluster.ts'
import { hideHosts, ownEtcdctl } from '../support/lost-hosts.ts'
import { expectDone, expectOutcome, type Outcome } from '../support/run-events.ts'
import { newSite, type Site, type SiteOptions } from '../support/site.ts'

export const three: NodeName[] = ['node1', 'node2', 'node3']
export const lost: NodeName[] = ['node2', 'node3']
export const recover = ['recover', '--gone', 'node2,node3', '--yes']
export const long = { timeout: 400_000 }
export const database = '/var/lib/etcd/member/snap/db'

export async function deployClusterOn(
  hosts: NodeName[],
  options: Partial<SiteOptions> = {},
  spare: NodeName[] = [],
): Promise<Site> {
  await labReset([...hosts, ...spare])
  const site = await newSite({ nodes: hosts, ...options })
  onTestFinished(() => site.remove())
  await expectDone(site.run('up'))
  return site
}

/** Like a power cut, but no command waits for these hosts. Returns the function that makes them answer again. */
export async function loseHosts(hosts: NodeName[]): Promise<() => Promise<unknown>> {
  const show = await hideHosts(hosts)
  await Promise.all(hosts.map((host) => hostOutput(host, 'systemctl kill -s KILL etcd; systemctl stop etcd')))
  return show
}

export async function startWriterOn(site: Site, without: NodeName[]) {
  const clients = await loadClientsAt(site, Object.fromEntries(without.map((host) => [host, undefined])))
  const writer = await startRecorder({ ...clients, writers: 1, rate: 0.1 })
  onTestFinished(() => writer.abandon())
  return writer
}

export async function expectEnd(site: Site, command: string[], code: number, ...outcomes: Outcome[]): Promise<void> {
  expectOutcome(await site.run(command), code, outcomes)
}

/** Waits for a leader first, so that the key is written only once. */
export async function put(host: NodeName, key: string): Promise<void> {
  await expect.poll(async () => (await onHost(host, `${ownEtcdctl} get any`)).code, { timeout: 60_000 }).toBe(0)
  await hostOutput(host, `${ownEtcdctl} put ${key} yes`)
}

export async function readKeysOn(host: NodeName): Promise<string[]> {
  return (await hostOutput(host, `${ownEtcdctl} get '' --prefix --keys-only`)).trim().split(/\s+/)
}

export async function readClusterStatus(site: Site): Promise<ClusterStatus> {
  return JSON.parse((await site.run('status')).stdout) as ClusterStatus
}
