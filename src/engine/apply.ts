import pLimit from 'p-limit'

import { withoutNewFiles } from '#base/diff.ts'
import { DeployError, type ErrorFacts } from '#base/errors.ts'
import { collectProbes, hostOf } from './observe.ts'
import type { Wave } from './plan.ts'
import type { Change, HostReading } from './playbook.ts'
import type { Observer, WriteContext } from './run-context.ts'
import { scriptFailure } from './script-failure.ts'

/** The result of `apply`. `S` is the observed state of the cluster. */
export interface Applied<S> {
  /** The state of each host after the changes, from read-only scripts (probes) that run in the same SSH command. */
  readings: Map<string, HostReading>
  failures: DeployError[]
  /** The optional changes that have failed. They are not among `failures`. */
  givenUp: Change<S>[]
}

/**
 * What `apply` needs of a run. `fence` names the lock that the run must still hold when a script starts. It is
 * undefined only for scripts that take a lock of their own.
 */
type Applier = Observer & { fence: WriteContext['fence'] | undefined }

let lastId = 0

/**
 * Applies a wave, which is a batch of changes, to all its hosts in parallel. Each host gets one SSH command, whose
 * blocks are the scripts of its changes and then the probes that read the result. A failed change stops only its own
 * host's later changes.
 */
export async function apply<S>(applier: Applier, wave: Wave<S>, waveNumber: number): Promise<Applied<S>> {
  // Administrators may share `pki/` and the inventory through a copy on the hosts, which the `keeper` updates. Do that
  // before the wave begins, or its failure would look like a failed change of one host.
  if (applier.fence?.keeper !== undefined) await applier.fence.keeper.beforeChange()
  const numbered = wave.map((change) => ({ change, id: `c${++lastId}` }))
  applier.emit({
    type: 'wave',
    number: waveNumber,
    changes: numbered.map(({ change, id }) => ({ id, ...eventFields(change) })),
  })
  const byHost = Map.groupBy(numbered, ({ change }) => change.host)
  const limit = pLimit(applier.concurrency)
  const applied: Applied<S> = { readings: new Map(), failures: [], givenUp: [] }
  const settled = await Promise.allSettled(
    [...byHost].map(([name, changes]) => limit(() => applyToHost(applier, name, changes, applied))),
  )
  const unexpected = settled.find((each) => each.status === 'rejected')
  if (unexpected !== undefined) throw unexpected.reason
  return applied
}

interface NumberedChange<S> {
  change: Change<S>
  id: string
}

async function applyToHost<S>(
  applier: Applier,
  name: string,
  changes: NumberedChange<S>[],
  applied: Applied<S>,
): Promise<void> {
  const probes = collectProbes(applier.probes(name))
  let currentIndex = 0
  let begunMs: number | undefined
  let succeededCount = 0

  function reportEnd({ change, id }: NumberedChange<S>, failure?: ErrorFacts): void {
    const durationMs = begunMs === undefined ? 0 : Math.round(performance.now() - begunMs)
    const about = { type: 'change-end', id, host: name, what: change.what } as const
    if (failure === undefined) return applier.emit({ ...about, outcome: 'done', durationMs })
    const { cause: _, ...error } = failure
    applier.emit({ ...about, outcome: 'failed', durationMs, error })
    if (change.optional === undefined) return void applied.failures.push(new DeployError(failure))
    // The failure of an optional change is only a warning.
    applied.givenUp.push(change)
    const cause = failure.answered === undefined ? failure.message : `${failure.message} (${failure.answered})`
    applier.emit({
      type: 'warning',
      host: name,
      message: `${change.optional.risk}: ${cause}`,
      next: [change.optional.next],
    })
  }

  function progress(report: { state: string } | { done: number; total: number; unit: 'bytes' }): void {
    const numbered = changes[currentIndex]
    if (numbered === undefined) return
    applier.emit({ type: 'progress', id: numbered.id, host: name, what: numbered.change.what, ...report })
  }

  try {
    const host = hostOf(applier.connections, name)
    const scripts = changes.map(({ change }) => ({ ...change.script, changes: true }))
    const result = await host.run([...scripts, ...probes.blocks], {
      what: changes.map(({ change }) => change.what).join(', '),
      signal: applier.signal,
      timeoutMs: changes.reduce((sum, { change }) => sum + change.timeoutMs, applier.timeoutMs(name)),
      ...(applier.fence && { fence: applier.fence }),
      onBlock: (index, phase, code) => {
        const numbered = changes[index]
        if (numbered === undefined) return
        currentIndex = index
        if (phase === 'begin') {
          begunMs = performance.now()
          applier.emit({
            type: 'change-begin',
            id: numbered.id,
            ...eventFields(numbered.change),
            ...diffField(numbered.change),
          })
        } else if (code === 0) {
          succeededCount++
          reportEnd(numbered)
        }
      },
      onLine: (index, line) => {
        if (index >= changes.length) return probes.onLine(index, line)
        const state = changes[index]?.change.stateOf?.(line)
        if (state !== undefined) progress({ state })
      },
      onProgress: (done, total) => progress({ done, total, unit: 'bytes' }),
      onUpload: (done, total) => {
        // Files are sent before their change begins.
        if (changes[currentIndex]?.change.script.files !== undefined) progress({ done, total, unit: 'bytes' })
      },
    })
    // `onBlock` has reported the changes that succeeded. A failure is reported only now, as that needs the output.
    const failedAt = result.blocks.findIndex((block, index) => index < changes.length && block.code !== 0)
    const failed = changes[failedAt]
    const block = result.blocks[failedAt]
    if (failed === undefined || block === undefined) {
      applied.readings.set(name, probes.reading(result, changes.length))
      return
    }
    const { change } = failed
    const output = { ...block, stderr: result.stderr }
    reportEnd(failed, change.explain?.(output) ?? scriptFailure(name, change.what, output))
  } catch (error) {
    const numbered = changes[currentIndex]
    if (numbered === undefined || applier.signal.aborted) throw error
    // If all changes succeeded, only the probes after them failed. Report the host as unreachable, not a change as
    // failed.
    if (succeededCount === changes.length) applied.readings.set(name, { kind: 'unreachable', error: error as Error })
    else reportEnd(numbered, errorFacts(error, name, numbered.change.what))
  }
}

function errorFacts(error: unknown, name: string, what: string): ErrorFacts {
  if (!(error instanceof DeployError))
    return { message: error instanceof Error ? error.message : String(error), host: name, tried: what, cause: error }
  const { code, message, host = name, tried = what, answered, next, exitCode } = error
  return { code, message, host, tried, answered, next, exitCode }
}

function eventFields<S>({ host, what, why, takesDown }: Change<S>) {
  return { host, what, why, takesDown }
}

function diffField<S>(change: Change<S>): { diff?: string } {
  const diff = withoutNewFiles(change.diff)
  return diff === undefined ? {} : { diff }
}
