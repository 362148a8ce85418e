import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import type { Connection, Fence, Host, Locked, LockOptions, Script } from '#host/host.ts'
import { collectProbes } from './observe.ts'
import type { HostReading } from './playbook.ts'
import type { Observer, RunContext } from './run-context.ts'

/** The locks that a run holds, one on each host. They keep other runs from changing the cluster at the same time. */
export interface Locks {
  /** The state of the hosts, read in the command that took their locks. */
  readings: Map<string, HostReading>
  /** Aborts if a lock is lost. */
  lost: AbortSignal
  /** With `keep`, the locks stay held if the command has a further part that needs them. See `KeptLocks`. */
  release(keep?: 'keep'): Promise<void>
}

/** Another controller, or another command of this one, holds the lock of a host. */
export class AnotherRun extends DeployError {
  readonly holder: string

  constructor(host: string, answer: string) {
    // The text comes from a host, so limit its length and remove control characters.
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

/**
 * Runs `work` and then releases the locks, or keeps them for the next part of an operation. After a failure they are
 * always released, because that also ends the scripts that still run on the hosts.
 */
export async function releasingLocksAfter<T>(locks: Locks, work: () => Promise<T>): Promise<T> {
  const result = await work().catch(async (error: unknown) => {
    await locks.release()
    throw error
  })
  await locks.release('keep')
  return result
}

/**
 * Takes the locks of all reachable hosts in parallel, or none. To save a round trip, the SSH command that takes a lock
 * also runs the `probes`, the scripts that read the host. `fence` identifies this run as the holder.
 *
 * If several controllers (machines that run etcd-deploy) start at the same moment, each may get some locks. The one
 * that has locked the first host by name then tries the other hosts again, and the rest release their locks.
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
  const [firstHost] = names.toSorted()
  const readings = new Map<string, HostReading>()
  const keeperOutputs = new Map<string, string>()
  // An earlier part of the same command may have kept its locks. These need not be taken again.
  const inheritedLocks = (await keptLocks?.handOut([...hosts.keys()])) ?? new Map<Host, Locked>()
  const earlierReadings = keptLocks?.takeReadings()
  const allLocks = new Map(inheritedLocks)
  const lost = new AbortController()
  const release = async (): Promise<void> => {
    await Promise.allSettled([...allLocks.values()].map((lock) => lock.release()))
  }
  // The optional `keeper` acts when the locks are taken and released, for example to store the state that controllers
  // share. Its probe runs first on each host, and `keeper.taken` gets the outputs.
  const { keeper } = fence
  const keeperProbes = keeper === undefined ? [] : [{ name: 'keeper', script: keeper.probe }]
  const take = async ([host, name]: NamedHost): Promise<RefusedLock[]> => {
    const inheritedLock = inheritedLocks.get(host)
    // No other run can have changed a host that stayed locked. So reuse its last reading, if that has all probes.
    const lastReading =
      inheritedLock !== undefined && options.reusesReadings === true ? earlierReadings?.get(name) : undefined
    const reusedReading =
      lastReading?.kind === 'read' && options.probes(name).every((probe) => probe.name in lastReading.outputs)
        ? lastReading
        : undefined
    const probes = collectProbes([...keeperProbes, ...(reusedReading === undefined ? options.probes(name) : [])])
    const limits = { signal, timeoutMs: options.timeoutMs(name) }
    const lock = await (inheritedLock === undefined
      ? host.lock(fence, probes.blocks, { what: 'take the lock', ...limits })
      : probeUnderLock(inheritedLock, host, probes.blocks, { what: 'read the host', ...limits }))
    if (lock.kind === 'held-by-other') return [{ host, name, holder: lock.holder }]
    allLocks.set(host, inheritedLock ?? lock)
    readings.set(name, reusedReading ?? probes.reading(lock.result))
    keeperOutputs.set(name, lock.result.blocks[0]?.stdout ?? '')
    void lock.lost.then((error) => lost.abort(error))
    return []
  }
  try {
    let refused = await takeAll([...hosts], take)
    // Only the controller that has locked the first host, and so has its reading, tries again.
    for (let tries = 1; tries < maxTries && refused.length > 0 && readings.has(firstHost ?? ''); tries++) {
      const missing = refused.map(({ host, name }): NamedHost => [host, name])
      refused = await takeAll(missing, take)
    }
    const [other] = refused
    if (other !== undefined) throw heldByOther(other, fence)
    await keeper?.taken(keeperOutputs)
    lost.signal.throwIfAborted()
  } catch (error) {
    await release()
    throw error
  }
  const newlyLocked = [...hosts].flatMap(([host, name]) => (inheritedLocks.has(host) ? [] : [name]))
  if (newlyLocked.length > 0) emit({ type: 'lock-taken', hosts: newlyLocked })
  return {
    readings,
    lost: lost.signal,
    release: async (keep) => {
      await keeper?.beforeRelease()
      if (keep !== undefined && keptLocks?.keep(allLocks) === true) return
      await release()
      if (names.length > 0) emit({ type: 'lock-released', hosts: names })
    },
  }
}

/** Reads a host whose lock is already held, and returns the result in the same form as `host.lock`. */
async function probeUnderLock(
  lock: Locked,
  host: Host,
  blocks: readonly Script[],
  options: LockOptions,
): Promise<Locked> {
  const result = blocks.length === 0 ? { blocks: [], stderr: '', durationMs: 0 } : await host.run(blocks, options)
  return { ...lock, result }
}

type NamedHost = readonly [host: Host, name: string]

interface RefusedLock {
  host: Host
  name: string
  holder: string
}

/** A host waits about two seconds for a lock. By then, the other controllers have released theirs. */
const maxTries = 3

/** Waits for all hosts before it throws, so that every lock that was taken can be released. */
async function takeAll(
  hosts: readonly NamedHost[],
  take: (host: NamedHost) => Promise<RefusedLock[]>,
): Promise<RefusedLock[]> {
  const attempts = await Promise.allSettled(hosts.map(take))
  const failed = attempts.find((attempt) => attempt.status === 'rejected')
  if (failed !== undefined) throw failed.reason
  return attempts.flatMap((attempt) => (attempt.status === 'fulfilled' ? attempt.value : []))
}

function heldByOther({ name, holder }: RefusedLock, fence: Fence): DeployError {
  // If this run itself holds the lock, two nodes of the inventory lead to the same host.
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
