import pLimit from 'p-limit'

import { withoutNewFiles } from '#base/diff.ts'
import { DeployError, type ErrorFacts } from '#base/errors.ts'
import { collectProbes, hostOf } from './observe.ts'
import type { Wave } from './plan.ts'
import type { Change, HostReading } from './playbook.ts'
import type { Observer, Writer } from './run-context.ts'
import { scriptFailure } from './script-failure.ts'

export interface Applied<S> {
  /** The state of the hosts after the wave, read in the command that changed them. */
  readings: Map<string, HostReading>
  failures: DeployError[]
  /** The optional changes that have failed. They are not among `failures`. */
  givenUp: Change<S>[]
}

/** `fence` is undefined only for scripts that take a lock of their own. */
type Applier = Observer & { fence: Writer['fence'] | undefined }

let lastId = 0

/** Applies a wave in parallel, with one command per host. A failed change stops only its own host's later changes. */
export async function apply<S>(applier: Applier, wave: Wave<S>, waveNumber: number): Promise<Applied<S>> {
  // Store the shared state before the wave, so that a failure is not reported as the failure of a host.
  if (applier.fence?.keeper !== undefined) await applier.fence.keeper.beforeChange()
  const numbered = wave.map((change) => ({ change, id: `c${++lastId}` }))
  applier.emit({
    type: 'wave',
    number: waveNumber,
    changes: numbered.map(({ change, id }) => ({ id, ...facts(change) })),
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

interface Numbered<S> {
  change: Change<S>
  id: string
}

async function applyToHost<S>(
  applier: Applier,
  name: string,
  changes: Numbered<S>[],
  applied: Applied<S>,
): Promise<void> {
  const probes = collectProbes(applier.probes(name))
  let current = 0
  let begunMs: number | undefined
  let done = 0

  function end({ change, id }: Numbered<S>, failed?: ErrorFacts): void {
    const durationMs = begunMs === undefined ? 0 : Math.round(performance.now() - begunMs)
    const about = { type: 'change-end', id, host: name, what: change.what } as const
    if (failed === undefined) return applier.emit({ ...about, outcome: 'done', durationMs })
    const { cause: _, ...error } = failed
    applier.emit({ ...about, outcome: 'failed', durationMs, error })
    if (change.optional === undefined) return void applied.failures.push(new DeployError(failed))
    applied.givenUp.push(change)
    const cause = failed.answered === undefined ? failed.message : `${failed.message} (${failed.answered})`
    applier.emit({
      type: 'warning',
      host: name,
      message: `${change.optional.risk}: ${cause}`,
      next: [change.optional.next],
    })
  }

  function progress(at: { state: string } | { done: number; total: number; unit: 'bytes' }): void {
    const numbered = changes[current]
    if (numbered === undefined) return
    applier.emit({ type: 'progress', id: numbered.id, host: name, what: numbered.change.what, ...at })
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
        current = index
        if (phase === 'begin') {
          begunMs = performance.now()
          applier.emit({ type: 'change-begin', id: numbered.id, ...facts(numbered.change), ...diffOf(numbered.change) })
        } else if (code === 0) {
          done++
          end(numbered)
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
        if (changes[current]?.change.script.files !== undefined) progress({ done, total, unit: 'bytes' })
      },
    })
    const failedAt = result.blocks.findIndex((block, index) => index < changes.length && block.code !== 0)
    const [failed, block] = [changes[failedAt], result.blocks[failedAt]]
    if (failed === undefined || block === undefined) {
      applied.readings.set(name, probes.reading(result, changes.length))
      return
    }
    const { change } = failed
    const output = { ...block, stderr: result.stderr }
    end(failed, change.explain?.(output) ?? scriptFailure(name, change.what, output))
  } catch (error) {
    const numbered = changes[current]
    if (numbered === undefined || applier.signal.aborted) throw error
    // The changes succeeded, and only the reading that follows them is lost.
    if (done === changes.length) applied.readings.set(name, { kind: 'unreachable', error: error as Error })
    else end(numbered, factsOf(error, name, numbered.change.what))
  }
}

function factsOf(error: unknown, name: string, what: string): ErrorFacts {
  if (!(error instanceof DeployError))
    return { message: error instanceof Error ? error.message : String(error), host: name, tried: what, cause: error }
  const { code, message, host = name, tried = what, answered, next, exitCode } = error
  return { code, message, host, tried, answered, next, exitCode }
}

function facts<S>({ host, what, why, takesDown }: Change<S>) {
  return { host, what, why, takesDown }
}

function diffOf<S>(change: Change<S>): { diff?: string } {
  const diff = withoutNewFiles(change.diff)
  return diff === undefined ? {} : { diff }
}
