import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'node:tls'

import { KvClient } from '#etcd/kv/client.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { bundleOf } from '#pki/certificate.ts'
import { openPki } from '#pki/open.ts'
import { leadership } from '../integration/support/cluster.ts'
import type { Site } from '../integration/support/site.ts'
import { cannotThrottle, throttleDisk } from '../integration/support/slow-disk.ts'
import { hostOutput, labHost, onHost, type NodeName } from '../lab/lab.ts'
import { mustRun } from '../lab/process.ts'

export const members: NodeName[] = ['node1', 'node2', 'node3']
export const clients = { billing: { cn: 'billing' }, shop: { cn: 'shop' } }

type Undo = () => unknown

/** The loads and faults of one incident on a lab cluster. `end` undoes all of them. */
export class Scene {
  readonly site: Site
  #undo: Undo[] = []

  constructor(site: Site) {
    this.site = site
  }

  atEnd(undo: Undo): void {
    this.#undo.push(undo)
  }

  async end(): Promise<void> {
    for (const undo of this.#undo.splice(0).toReversed()) await undo()
  }

  async grpc(host: NodeName = 'node1', client = 'billing'): Promise<Grpc> {
    const store = await openPki(this.site.pki, this.site.inventory.cluster)
    const leaf = store?.leaf(client, 'client')
    if (store === undefined || leaf === undefined) throw new Error(`${client} has no certificate`)
    const tls = { ca: bundleOf(store.clientTrust()), cert: leaf.certificate.pem, key: leaf.key.reveal() }
    const socket = connect({ host: labHost(host).address, port: 2379, ALPNProtocols: ['h2'], ...tls })
    const grpc = new Grpc(host, socket.setNoDelay(), new AbortController().signal)
    this.atEnd(grpc.close)
    return grpc
  }

  async kv(host?: NodeName, client?: string): Promise<KvClient> {
    return new KvClient(await this.grpc(host, client))
  }

  /** Repeats a request until the end, whether it fails or not, but for three minutes at most. */
  repeat({ workers = 1, pauseMs = 0 }, request: (turn: number) => Promise<unknown>): void {
    const state = { turn: 0, untilMs: Date.now() + 180_000 }
    this.atEnd(() => (state.untilMs = 0))
    const work = async (): Promise<void> => {
      while (Date.now() < state.untilMs)
        await request(state.turn++).then(
          () => sleep(pauseMs),
          () => sleep(200),
        )
    }
    for (let worker = 0; worker < workers; worker++) void work()
  }

  /** An innocent client that reads and writes a little through each member. */
  async bystander(): Promise<void> {
    for (const host of members) {
      const kv = await this.kv(host, 'shop')
      this.repeat({ pauseMs: 200 }, (turn) => put(kv, `/shop/carts/${turn % 10}`, 200))
      this.repeat({ pauseMs: 200 }, () => kv.range({ key: Buffer.from('/shop/carts/1') }))
    }
  }

  /** Some hundred writes and reads a second, which a healthy cluster takes easily. */
  async busyClient(): Promise<void> {
    const kv = await this.kv('node1', 'shop')
    this.repeat({ workers: 40, pauseMs: 40 }, (turn) => put(kv, `/shop/carts/${turn % 500}`, 500))
    this.repeat({ workers: 8, pauseMs: 40 }, (turn) => kv.range({ key: Buffer.from(`/shop/carts/${turn % 500}`) }))
  }

  async throttle(host: NodeName, iops: number, path?: string): Promise<void> {
    const undo = await throttleDisk(host, iops, path)
    if (undo === undefined) throw new Error(cannotThrottle)
    this.atEnd(undo)
  }

  /** Limits the container from outside, with options of `docker update`. */
  async limit(host: NodeName, options: string, undo: string): Promise<void> {
    const update = (words: string) => mustRun('docker', ['update', ...words.split(' '), labHost(host).container])
    await update(options)
    this.atEnd(() => update(undo))
  }

  async change(host: NodeName, script: string, undo: string): Promise<void> {
    await hostOutput(host, script)
    this.atEnd(() => onHost(host, undo))
  }

  job(host: NodeName, unit: string, script: string, options = ''): Promise<void> {
    const start = `systemd-run --collect --unit ${unit} -p RuntimeMaxSec=90 ${options} sh -c '${script}'`
    return this.change(host, start, `systemctl stop ${unit}`)
  }
}

export function put(kv: KvClient, key: string, valueBytes: number, lease = 0n): Promise<unknown> {
  return kv.txn({ writes: [{ type: 'put', key: Buffer.from(key), value: Buffer.alloc(valueBytes, 'v'), lease }] })
}

/** Writes the hundred keys of this batch. */
export function putBatch(
  kv: KvClient,
  prefix: string,
  batch: number,
  valueBytes: number,
  lease = 0n,
): Promise<unknown> {
  const value = Buffer.alloc(valueBytes, 'v')
  const keys = Array.from({ length: 100 }, (_, index) => Buffer.from(`${prefix}${batch}-${index}`))
  return kv.txn({ writes: keys.map((key) => ({ type: 'put', key, value, lease })) })
}

export async function makeLeader(host: NodeName): Promise<void> {
  const { leader } = await leadership(host)
  if (leader !== host)
    await hostOutput(leader as NodeName, `etcdctl move-leader $(etcdctl member list | grep ' ${host},' | cut -d, -f1)`)
}
