import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import type { Connection, Fence, Host, Locked, LockOptions, Script } from '#host/host.ts'
import { collectProbes } from './observe.ts'
import type { HostReading } from './playbook.ts'
import type { Observer, RunContext } from './run-context.ts'

export interface Locks {
  /** The state of the hosts, read in the command that took their locks. */
  readings: Map<string, HostReading>
  /** Aborts if a lock is lost. */
  lost: AbortSignal
  /** `keep`: an operation keeps the locks for its next part. */
  release(keep?: 'keep'): Promise<void>
}

/** Another controller, or another command of this one, holds the lock of a host. */
export class AnotherRun extends DeployError {
  readonly holder: string

  constructor(host: string, answer: string) {
    const holder = answer.slice(0, 500).replaceAll(/\p{C}/gu, '')
    super({
      code: 'cluster-locked',
      message: 'another run is changing this cluster',
      host,
      tried: 'take the lock',
      answered: `held by ${holder}`,
      next: 'wait until that run has ended; if its controller has failed, the lock expires within 60 s',
      exitCode: exitCode.refused,
    })
    this.holder = holder
  }
}

/** Releases the locks after `work`. A failure releases them even in an operation, as that ends its remaining scripts. */
export async function holding<T>(locks: Locks, work: () => Promise<T>): Promise<T> {
  const result = await work().catch(async (error: unknown) => {
    await locks.release()
    throw error
  })
  await locks.release('keep')
  return result
}

/**
 * Takes the locks of all reachable hosts in parallel, or none. If several controllers start at the same moment, each
 * may get some locks: the one that has the first host by name tries the others again, and the other controllers release
 * theirs.
 */
export async function takeLocks(
  connections: ReadonlyMap<string, Connection>,
  fence: Fence,
  options: Pick<Observer, 'probes' | 'emit' | 'signal' | 'timeoutMs'> &
    Pick<RunContext, 'keptLocks'> & { reusesReadings?: boolean },
): Promise<Locks> {
  const { keptLocks, emit, signal } = options
  const hosts = new Map(
    [...connections].flatMap(([name, each]) => (each.kind === 'connected' ? [[each.host, name] as const] : [])),
  )
  const names = [...hosts.values()]
  const [first] = names.toSorted()
  const readings = new Map<string, HostReading>()
  const ofKeeper = new Map<string, string>()
  const kept = (await keptLocks?.handOut([...hosts.keys()])) ?? new Map<Host, Locked>()
  const earlier = keptLocks?.takeReadings()
  const held = new Map(kept)
  const lost = new AbortController()
  const release = async (): Promise<void> => {
    await Promise.allSettled([...held.values()].map((lock) => lock.release()))
  }
  const { keeper } = fence
  const keeperProbes = keeper === undefined ? [] : [{ name: 'keeper', script: keeper.probe }]
  const take = async ([host, name]: Named): Promise<Refused[]> => {
    const own = kept.get(host)
    const last = own !== undefined && options.reusesReadings === true ? earlier?.get(name) : undefined
    const known =
      last?.kind === 'read' && options.probes(name).every((probe) => probe.name in last.outputs) ? last : undefined
    const probes = collectProbes([...keeperProbes, ...(known === undefined ? options.probes(name) : [])])
    const limits = { signal, timeoutMs: options.timeoutMs(name) }
    const lock = await (own === undefined
      ? host.lock(fence, probes.blocks, { what: 'take the lock', ...limits })
      : readUnder(own, host, probes.blocks, { what: 'read the host', ...limits }))
    if (lock.kind === 'held-by-other') return [{ host, name, holder: lock.holder }]
    held.set(host, own ?? lock)
    readings.set(name, known ?? probes.reading(lock.result))
    ofKeeper.set(name, lock.result.blocks[0]?.stdout ?? '')
    void lock.lost.then((error) => lost.abort(error))
    return []
  }
  try {
    let refused = await takeAll([...hosts], take)
    for (let tries = 1; tries < maxTries && refused.length > 0 && readings.has(first ?? ''); tries++) {
      const missing = refused.map(({ host, name }): Named => [host, name])
      refused = await takeAll(missing, take)
    }
    const [other] = refused
    if (other !== undefined) throw heldByOther(other, fence)
    await keeper?.taken(ofKeeper)
    lost.signal.throwIfAborted()
  } catch (error) {
    await release()
    throw error
  }
  const taken = [...hosts].flatMap(([host, name]) => (kept.has(host) ? [] : [name]))
  if (taken.length > 0) emit({ type: 'lock-taken', hosts: taken })
  return {
    readings,
    lost: lost.signal,
    release: async (keep) => {
      await keeper?.beforeRelease()
      if (keep !== undefined && keptLocks?.keep(held) === true) return
      await release()
      if (names.length > 0) emit({ type: 'lock-released', hosts: names })
    },
  }
}

async function readUnder(lock: Locked, host: Host, blocks: readonly Script[], options: LockOptions): Promise<Locked> {
  const result = blocks.length === 0 ? { blocks: [], stderr: '', durationMs: 0 } : await host.run(blocks, options)
  return { ...lock, result }
}

type Named = readonly [host: Host, name: string]

interface Refused {
  host: Host
  name: string
  holder: string
}

/** A host waits about two seconds for a lock. By then, the other controllers have released theirs. */
const maxTries = 3

/** Waits for all hosts before it throws, so that every lock that was taken can be released. */
async function takeAll(hosts: readonly Named[], take: (host: Named) => Promise<Refused[]>): Promise<Refused[]> {
  const attempts = await Promise.allSettled(hosts.map(take))
  const failed = attempts.find((attempt) => attempt.status === 'rejected')
  if (failed !== undefined) throw failed.reason
  return attempts.flatMap((attempt) => (attempt.status === 'fulfilled' ? attempt.value : []))
}

function heldByOther({ name, holder }: Refused, fence: Fence): DeployError {
  // Two nodes have the same host, so this run already holds its lock.
  if (holder === fence.holder)
    return refusedError({
      message: 'this host also belongs to another node of the inventory',
      host: name,
      tried: 'take the lock',
      answered: 'held by this run',
      next: `correct the address of ${name}: two members of a cluster cannot share a host`,
    })
  return new AnotherRun(name, holder)
}
