import type { ExitCode } from '#base/errors.ts'
import type { Emit, RunEvent, RunSummary } from '#engine/events.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { errorJson } from '#ui/errors.ts'
import { chooseRenderer, openRenderer, silentUntilChange } from '#ui/renderer.ts'
import { openRunLog, type RunLog } from '#ui/run-log.ts'
import { unreachableNames } from './connect.ts'
import type { CommonOptions } from './options.ts'
import { answerFailure, wordFailure } from './print-error.ts'

export interface OutputOptions {
  command: string
  /** Selects the output of `--json`: all events (default), or only one object with the result or the error. */
  stdout?: 'events' | 'answer'
  /** Prints nothing if the run succeeds without changes, for cron jobs. */
  silentUnlessChanging?: boolean
  /** The command prints output of the hosts, which a live view would hold back. */
  printsHostOutput?: true
}

/**
 * Opens the output of one run of a command. `emit` sends an event to the terminal, the log file and `listener`.
 * `answer` takes the command's result for stdout. `begin` and `end` frame the run, and `aside` hides the live view
 * while a question is asked.
 */
export async function openRunOutput(
  { command, stdout = 'events', silentUnlessChanging = false, printsHostOutput }: OutputOptions,
  options: CommonOptions,
  listener: Emit,
) {
  const begunMs = performance.now()
  const verbose = options.verbose === true
  const printsJsonEvents = options.json === true && stdout === 'events'
  const isTTY = process.stderr.isTTY && printsHostOutput !== true
  const renderer = await openRenderer(
    chooseRenderer({ json: printsJsonEvents, isTTY, env: process.env, verbose }),
    verbose,
  )
  const render = silentUnlessChanging ? silentUntilChange(renderer.emit) : renderer.emit
  const progress: RunProgress = { changed: new Set(), restarted: new Set() }
  const warned = new Set<string>()
  const answers: string[] = []
  let log: RunLog | undefined

  function emit(event: RunEvent): void {
    if ('task' in event) progress.tasks = [...new Set([...(progress.tasks ?? []), event.task])]
    if (event.type === 'warning') {
      const key = `${event.host}: ${event.message}`
      if (warned.has(key)) return
      warned.add(key)
    }
    if (event.type === 'pause') progress.pausedAfter = event.stage
    if (event.type === 'note' && event.stateChanged === true) progress.stateChanged = true
    for (const receiver of [render, log?.emit, listener]) receiver?.(event)
  }

  /** The result is normally held back until the end, and dropped if the run fails. */
  function answer(text: string): void {
    // Events and the answer share stdout, so print the answer immediately.
    if (printsJsonEvents) process.stdout.write(text)
    else answers.push(text)
  }

  /** Only the first call counts: a run may connect again, with a newer inventory. */
  function begin({ name, version, nodes }: Cluster, warnings: readonly string[]): void {
    if (log !== undefined) return
    log = openRunLog({ command, cluster: name, env: process.env })
    emit({ type: 'run-begin', command, cluster: name, version, nodes: nodes.map((node) => node.name) })
    for (const message of warnings) emit({ type: 'warning', message })
  }

  async function end(
    code: ExitCode,
    failure: { error: unknown } | undefined,
    connections: ReadonlyMap<string, Connection>,
  ): Promise<void> {
    if (failure !== undefined) emit({ type: 'error', error: errorJson(failure.error) })
    const logProblem = log?.problem()
    if (failure === undefined && logProblem !== undefined)
      emit({ type: 'warning', message: `could not write the log of this run: ${logProblem}` })
    emit({ type: 'run-end', exitCode: code, summary: summaryOf(begunMs, connections, progress) })
    await renderer.close()
    if (failure === undefined) for (const text of answers) process.stdout.write(text)
    else if (options.json !== true) await wordFailure(failure.error)
    else if (stdout === 'answer') answerFailure(failure.error)
  }

  return { emit, answer, progress, aside: renderer.aside, begin, end, closeLog: () => log?.close() }
}

/**
 * What the run has done so far, for its summary: the hosts that it has changed and restarted, and where it has paused.
 */
type RunProgress = { changed: Set<string>; restarted: Set<string> } & Pick<
  RunSummary,
  'pausedAfter' | 'stateChanged' | 'tasks'
>

function summaryOf(
  begunMs: number,
  connections: ReadonlyMap<string, Connection>,
  { changed, restarted, ...rest }: RunProgress,
): RunSummary {
  const names = [...connections.keys()]
  const unreachableHosts = unreachableNames(connections)
  const hosts = [...connections.values()].flatMap((each) => (each.kind === 'connected' ? [each.host] : []))
  return {
    durationMs: Math.round(performance.now() - begunMs),
    changed: [...changed].toSorted((one, other) => names.indexOf(one) - names.indexOf(other)),
    restarted: [...restarted],
    unchanged: names.filter((name) => !changed.has(name) && !unreachableHosts.includes(name)),
    unreachable: unreachableHosts,
    ...rest,
    commands: Object.fromEntries(hosts.map(({ name, cost }) => [name, cost.commands])),
    bytesSent: Object.fromEntries(hosts.map(({ name, cost }) => [name, cost.bytesSent])),
  }
}
