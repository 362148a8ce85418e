import { setTimeout as sleep } from 'node:timers/promises'

import { etcdApi, type EtcdApi } from '../test/instruments/etcd-api.ts'
import { loadClients } from '../test/integration/support/cluster.ts'
import { expectDone } from '../test/integration/support/run-events.ts'
import { newSite } from '../test/integration/support/site.ts'
import { hostOutput, labReset, type NodeName } from '../test/lab/lab.ts'
import { median, quantile } from './median.ts'

/** Measures how much a backup of 1 GiB raises the latency of writes: `node bench/backups.ts [ROUNDS]`, with a running lab of three hosts. */
const rounds = Number(process.argv[2] ?? 5)
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const calmMs = 15_000
const timeoutMs = 60_000

await labReset(hosts)
const site = await newSite({ nodes: hosts, settings: { 'quota-backend-bytes': '4GiB' }, backup: { every: '90d' } })
await expectDone(site.run('up'))
for (const host of hosts) await hostOutput(host, 'systemctl stop etcd-backup.timer')
const { endpoints, tls } = await loadClients(site)
const members = endpoints.map(({ url }) => etcdApi(url, tls))
try {
  await fill()
  const calm: number[][] = []
  const saving: number[][] = []
  for (let round = 0; round < rounds; round++) {
    calm.push(await latenciesDuring(sleep(calmMs)))
    const begun = performance.now()
    const saved = hostOutput(hosts[round % 3] ?? 'node1', 'systemctl start etcd-backup')
    saving.push(await latenciesDuring(saved))
    const [before = [], during = []] = [calm.at(-1), saving.at(-1)]
    const seconds = ((performance.now() - begun) / 1000).toFixed(1)
    console.log(`without ${text(before)}; during a backup of ${seconds} s ${text(during)}`)
  }
  for (const share of [0.5, 0.99]) {
    const [without, during] = [calm, saving].map((all) => median(all.map((each) => quantile(each, share))))
    console.log(
      `median of the ${share * 100}th percentiles: without ${without?.toFixed(1)} ms, during ${during?.toFixed(1)} ms`,
    )
  }
} finally {
  for (const member of members) member.close()
  site.remove()
}

/** Writes 1 GiB in values of 100 KiB. */
async function fill(): Promise<void> {
  const value = 'x'.repeat(100 * 1024)
  let remaining = (1024 * 1024) / 100
  const write = async (api: EtcdApi): Promise<void> => {
    while (remaining-- > 0) await api.put(`filled/${Math.ceil(remaining)}`, value, timeoutMs)
  }
  await Promise.all([...members, ...members].map(write))
  await sleep(5000)
}

/** Two clients on each member write a small value every 20 ms. */
async function latenciesDuring(work: Promise<unknown>): Promise<number[]> {
  const latencies: number[] = []
  let isOver = false
  const write = async (api: EtcdApi, client: number): Promise<void> => {
    while (!isOver) {
      const begun = performance.now()
      await api.put(`client/${client}`, 'y'.repeat(256), timeoutMs)
      const took = performance.now() - begun
      latencies.push(took)
      await sleep(Math.max(0, 20 - took))
    }
  }
  const clients = [...members, ...members].map(write)
  await work
  isOver = true
  await Promise.all(clients)
  return latencies
}

function text(latencies: number[]): string {
  const [half, most] = [0.5, 0.99].map((share) => quantile(latencies, share).toFixed(1))
  return `50%: ${half} ms, 99%: ${most} ms (${latencies.length} writes)`
}
