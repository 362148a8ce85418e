import pLimit from 'p-limit'

import type { Connection, Host, RunResult, Script } from '#host/host.ts'
import type { HostReading, Probe, ProbeOutput, Provider } from './playbook.ts'
import type { Observer } from './run-context.ts'

/** Runs all probes on all hosts in parallel, with one command per host. A probe is a script that only reads. */
export async function observe(observer: Observer, hosts: readonly string[]): Promise<Map<string, HostReading>> {
  observer.emit({ type: 'observe-begin', hosts: [...hosts] })
  const limit = pLimit(observer.concurrency)
  const readings = await Promise.all(hosts.map((name) => limit(() => observeHost(observer, name))))
  observer.emit({
    type: 'observe-end',
    hosts: hosts.map((host, index) => {
      const reading = readings[index]
      if (reading?.kind !== 'read') return { host, reached: false, durationMs: 0 }
      return { host, reached: true, durationMs: Math.round(reading.endedAtMs - reading.startedAtMs) }
    }),
  })
  return new Map(hosts.map((name, index) => [name, readings[index] as HostReading]))
}

/** Reads all hosts, and returns the provider's state of them. */
export async function observeWith<S>(
  provider: Pick<Provider<unknown, S>, 'observedFrom' | 'readMore'>,
  observer: Observer,
): Promise<S> {
  const readings = await observe(observer, [...observer.connections.keys()])
  await provider.readMore?.(readings, observer)
  return provider.observedFrom(readings)
}

async function observeHost(observer: Observer, name: string): Promise<HostReading> {
  const connection = observer.connections.get(name)
  if (connection === undefined) return { kind: 'unreachable', error: new Error(`${name} is not connected`) }
  if (connection.kind === 'unreachable') return connection
  const collector = collectProbes(observer.probes(name))
  try {
    const result = await connection.host.run(collector.blocks, {
      what: 'read the host',
      signal: observer.signal,
      timeoutMs: observer.timeoutMs(name),
      afterFailure: 'continue',
      isProbe: true,
      onLine: collector.onLine,
    })
    return collector.reading(result)
  } catch (error) {
    if (observer.signal.aborted) throw error
    return { kind: 'unreachable', error: error as Error }
  }
}

export interface ProbeCollector {
  blocks: Script[]
  onLine(index: number, line: string): void
  /** `from`: the index of the first probe among the blocks of the command. */
  reading(result: RunResult, from?: number): HostReading
}

/** Collects the output of probes, which may follow other blocks in the same command. */
export function collectProbes(probes: readonly Probe[]): ProbeCollector {
  const startedAtMs = Date.now()
  const firstLineTimesMs = new Map<number, number>()
  return {
    blocks: probes.map((probe) => probe.script),
    onLine: (index) => {
      if (!firstLineTimesMs.has(index)) firstLineTimesMs.set(index, Date.now())
    },
    reading: (result, from = 0) => ({
      kind: 'read',
      startedAtMs,
      endedAtMs: Date.now(),
      outputs: Object.fromEntries(
        probes.map((probe, index): [string, ProbeOutput] => {
          const block = result.blocks[from + index]
          // A probe that has not run counts as failed.
          const output = block ?? { code: -1, stdout: '' }
          return [probe.name, { ...output, firstLineAtMs: firstLineTimesMs.get(from + index) ?? Date.now() }]
        }),
      ),
    }),
  }
}

export function hostOf(connections: ReadonlyMap<string, Connection>, name: string): Host {
  const connection = connections.get(name)
  if (connection?.kind !== 'connected') throw connection?.error ?? new Error(`${name} is not connected`)
  return connection.host
}
