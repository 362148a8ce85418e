import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import type { Connection, Fence, Locked } from '#host/host.ts'
import { collectProbes, hostOf } from './observe.ts'
import type { HostReading } from './playbook.ts'
import type { Observer } from './run-context.ts'

export interface Locks {
  /** The state of the hosts, read in the command that took their locks. */
  readings: Map<string, HostReading>
  /** Aborts if a lock is lost. */
  lost: AbortSignal
  release(): Promise<void>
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

/**
 * Takes the locks of all reachable hosts in parallel, or none. If several controllers start at the same moment, each
 * may get some locks: the one that has the first host by name tries the others again, and the other controllers release
 * theirs.
 */
export async function takeLocks(
  connections: ReadonlyMap<string, Connection>,
  fence: Fence,
  options: Pick<Observer, 'probes' | 'emit' | 'signal' | 'timeoutMs'>,
): Promise<Locks> {
  const names = [...connections].filter(([, connection]) => connection.kind === 'connected').map(([name]) => name)
  const [first] = names.toSorted()
  const readings = new Map<string, HostReading>()
  const held = new Map<string, Locked>()
  const lost = new AbortController()
  const release = async (): Promise<void> => {
    await Promise.allSettled([...held.values()].map((lock) => lock.release()))
  }
  const { keeper } = fence
  const ofKeeper = keeper === undefined ? [] : [{ name: 'keeper', script: keeper.probe }]
  const take = async (name: string): Promise<Refused[]> => {
    const probes = collectProbes([...ofKeeper, ...options.probes(name)])
    const lock = await hostOf(connections, name).lock(fence, probes.blocks, {
      what: 'take the lock',
      signal: options.signal,
      timeoutMs: options.timeoutMs(name),
    })
    if (lock.kind === 'held-by-other') return [{ name, holder: lock.holder }]
    held.set(name, lock)
    readings.set(name, probes.reading(lock.result))
    void lock.lost.then((error) => lost.abort(error))
    return []
  }
  try {
    let refused = await takeAll(names, take)
    for (let tries = 1; tries < maxTries && refused.length > 0 && held.has(first ?? ''); tries++) {
      const missing = refused.map(({ name }) => name)
      refused = await takeAll(missing, take)
    }
    const [other] = refused
    if (other !== undefined) throw heldByOther(other, fence)
    await keeper?.taken(new Map([...held].map(([name, { result }]) => [name, result.blocks[0]?.stdout ?? ''])))
    lost.signal.throwIfAborted()
  } catch (error) {
    await release()
    throw error
  }
  if (names.length > 0) options.emit({ type: 'lock-taken', hosts: names })
  return {
    readings,
    lost: lost.signal,
    release: async () => {
      await keeper?.beforeRelease()
      await release()
      if (names.length > 0) options.emit({ type: 'lock-released', hosts: names })
    },
  }
}

interface Refused {
  name: string
  holder: string
}

/** A host waits about two seconds for a lock. By then, the other controllers have released theirs. */
const maxTries = 3

/** Waits for all hosts before it throws, so that every lock that was taken can be released. */
async function takeAll(names: string[], take: (name: string) => Promise<Refused[]>): Promise<Refused[]> {
  const attempts = await Promise.allSettled(names.map(take))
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
