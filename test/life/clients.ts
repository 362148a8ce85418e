import { setTimeout as sleep } from 'node:timers/promises'
import { connect, createSecureContext } from 'node:tls'
import { isDeepStrictEqual } from 'node:util'

import { KvClient } from '#etcd/kv/client.ts'
import { KvError } from '#etcd/kv/errors.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import type { Tls } from '../instruments/grpc.ts'
import { acknowledged } from '../instruments/judge.ts'
import { examine } from '../instruments/members.ts'
import { targetsOf, type Endpoint } from '../instruments/recording.ts'
import { reportOf } from '../instruments/report.ts'
import { startWorkload, type Workload } from '../instruments/workload.ts'
import { untilHealthy } from '../integration/support/until-healthy.ts'
import { hostOutput } from '../lab/lab.ts'
import { afterRestore, keyProblems, membersOf, type Model, type Restore } from './model.ts'
import { picked } from './step.ts'

export const clientsHost = 'node5'
export const deliveredTo = '/etc/app'
const prefix = '/life/'

/** Programs that write, read, watch and hold leases. They have only the certificates that were delivered to them. */
export class Clients {
  readonly #model: Model
  readonly #end = new AbortController()
  #workload: Workload | undefined
  #watch: { revision: number; problems: string[]; connection?: KvClient } | undefined

  constructor(model: Model) {
    this.#model = model
  }

  endpoints(): Endpoint[] {
    const { nodes } = this.#model.inventory
    return Object.entries(nodes).map(([name, { address }]) => ({ name, url: `https://${address}:2379` }))
  }

  async tls(name: 'app' | 'db'): Promise<Tls> {
    const files = await hostOutput(clientsHost, `cd ${deliveredTo} && tail -n +1 ca.crt ${name}.crt ${name}.key`)
    const [, ca = '', cert = '', key = ''] = files.split(/==> .* <==\n/)
    return { ca, cert, key }
  }

  async withKv<T>(work: (kv: KvClient) => Promise<T>, member = 0): Promise<T> {
    const name = picked(membersOf(this.#model), member)
    const host = this.#model.inventory.nodes[name]?.address ?? name
    const socket = connect({ host, port: 2379, ALPNProtocols: ['h2'], ...(await this.tls('app')) })
    const kv = new KvClient(new Grpc(name, socket, this.#end.signal))
    return work(kv).finally(() => kv.close())
  }

  /** The member applies all acknowledged writes before it answers. */
  head(member = 0): ReturnType<KvClient['head']> {
    return this.withKv((kv) => kv.head(), member)
  }

  /** Starts the load of the fault tests, with new keys for this step, and takes one more lease. */
  async begin(step: number): Promise<void> {
    const id = 100_000 + step
    const { revision } = await this.withKv(async (kv) => {
      await kv.grantLease(BigInt(id), id)
      const key = Buffer.from(`/leased/${id}`)
      return kv.txn({ writes: [{ type: 'put', key, value: key, lease: BigInt(id) }] })
    })
    this.#model.data.leases.push({ id, revision })
    if (this.#watch === undefined) void this.#keepWatching(revision)
    const load = { writers: 1, readersPerEndpoint: 1, rate: 0.03, seed: step, timeouts: { writeMs: 15_000 } }
    const clients = { endpoints: this.endpoints(), tls: await this.tls('app') }
    this.#workload = startWorkload({ ...load, ...clients, prefix: `${prefix}${step}/` })
    void this.#follow(this.#workload, clients)
  }

  /** Adds the writes of this step to the model, and compares each member with it. */
  async problems(restore: Restore | undefined, mayFail: boolean): Promise<string[]> {
    const model = this.#model
    await this.#stopLoad()
    const { history = [], clusterIds = [] } = this.#workload?.recording ?? {}
    model.data.writes.push(...acknowledged(history).filter(({ key }) => key.includes('/once/')))
    const { revision } = await this.head()
    if (restore !== undefined) model.data = afterRestore(model.data, restore, revision)
    const targets = targetsOf({ endpoints: this.endpoints(), tls: await this.tls('app') })
    const examined = await examine(new Map(targets.map(({ name, api }) => [name, [api]])), prefix, 10_000)
    for (const { api } of targets) api.close()
    // A restore is not linearizable.
    const facts = { seed: 0, seconds: 0, ownStallMs: 0, clusterIds: [...clusterIds] }
    const { problems, errors } = restore ? { ...examined, errors: [] } : reportOf(history, examined, facts)
    return [
      ...problems,
      ...(mayFail ? [] : errors.map((error) => `no member has taken a write: ${error}`)),
      ...examined.contents.flatMap(({ member, seqs }) => keyProblems(model.data, member, seqs)),
      ...(await this.#leaseProblems()),
      ...(await this.#watchProblems(revision)),
    ]
  }

  async end(): Promise<void> {
    this.#end.abort()
    await this.#stopLoad()
  }

  async #stopLoad(): Promise<void> {
    await this.#workload?.stop()
    for (const { api } of this.#workload?.recording.targets ?? []) api.close()
  }

  async #follow(workload: Workload, first: object): Promise<void> {
    for (let used = first; !workload.recording.stopping; await sleep(1000)) {
      const tls = await this.tls('app')
        .then(checkedPair)
        .catch(() => undefined)
      const current = tls && { endpoints: this.endpoints(), tls }
      if (current === undefined || workload.recording.stopping || isDeepStrictEqual(current, used)) continue
      workload.use(current)
      used = current
    }
  }

  /** Like an informer of Kubernetes, it resumes at its last revision, and skips some only if etcd reports that. */
  async #keepWatching(from: number): Promise<void> {
    this.#watch = { revision: from, problems: [] }
    const watch = this.#watch
    for (let member = 0; !this.#end.signal.aborted; member++, await sleep(500))
      await this.withKv(async (kv) => {
        watch.connection = kv
        for await (const events of kv.events(watch.revision + 1, Infinity))
          for (const { modRevision } of events) {
            if (modRevision > watch.revision + 1)
              watch.problems.push(`the watch has jumped from revision ${watch.revision} to ${modRevision}`)
            watch.revision = modRevision
          }
      }, member).catch((error: unknown) => {
        if (error instanceof KvError) watch.revision = error.compacted ?? watch.revision
      })
  }

  async #watchProblems(revision: number): Promise<string[]> {
    const watch = this.#watch
    if (watch === undefined) return []
    // The connection to a host that has lost its power stays silent.
    if (watch.revision < revision) watch.connection?.close()
    return untilHealthy(async () => watch.revision >= revision).then(
      () => watch.problems,
      () => [`the watch stays at revision ${watch.revision} of ${revision}`],
    )
  }

  #leaseProblems(): Promise<string[]> {
    return this.withKv(async (kv) => {
      const problems: string[] = []
      for (const { id } of this.#model.data.leases.slice(-20)) {
        const ttlS = await kv.leaseTtl(BigInt(id))
        const { kvs } = await kv.range({ key: Buffer.from(`/leased/${id}`) })
        if (ttlS !== id) problems.push(`a lease of ${id} s now has the TTL ${ttlS}`)
        if (kvs[0]?.lease !== BigInt(id)) problems.push(`the lease ${id} has lost its key`)
      }
      return problems
    })
  }
}

/** Throws if a delivery has replaced only one of key and certificate so far. */
function checkedPair(tls: Tls): Tls {
  createSecureContext(tls)
  return tls
}
