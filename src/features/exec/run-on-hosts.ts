import { DeployError, exitCode, combineErrors } from '#base/errors.ts'
import type { Connection, OutputStream, StreamEnd } from '#host/host.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import type { HostOutputSession } from '#session/host-output-session.ts'
import { answerFailure } from '#session/print-error.ts'
import { loadColorsFor, type Colors } from '#ui/colors.ts'
import { wordError } from '#ui/errors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { hostLines, linesForPeople, linesForPrograms } from '#ui/host-lines.ts'
import { jsonLine } from '#ui/json.ts'
import { cleanLine } from '#ui/text.ts'
import { countText } from '#ui/units.ts'

/**
 * Runs the command `words` on all hosts and prints the output. Returns the highest exit code, with 1 for an unreachable
 * host. `what` describes the command in errors, and `isJournal` says that its output is that of journalctl.
 */
export async function runOnHosts(
  { cluster, connections, signal, write }: HostOutputSession,
  words: readonly string[],
  { what, json, isJournal = false }: { what: string; json: boolean; isJournal?: boolean },
): Promise<number> {
  const hosts = [...connections.keys()]
  const colors = { stdout: await loadColorsFor('stdout'), stderr: await loadColorsFor('stderr') }
  const lines = hostLines({ hosts, write, isJournal, form: json ? linesForPrograms() : linesForPeople(hosts, colors) })
  const outcomes = await streamAll(connections, words, {
    what,
    signal,
    timeoutMs: commandTimeout(cluster),
    onOutput: lines.add,
    onEnd(host, outcome) {
      lines.end(host)
      if (json && outcome.kind === 'exit')
        void write('stdout', jsonLine({ type: 'exit', host, exitCode: outcome.code }, new Date()))
    },
  })
  const code = highestExitCode([...outcomes.values()])
  if (!json) printOutcomes(outcomes, colors.stderr, write)
  else {
    for (const outcome of outcomes.values()) if (outcome.kind === 'failed') answerFailure(outcome.error)
    void write('stdout', jsonLine({ type: 'end', exitCode: code }, new Date()))
  }
  return code
}

function printOutcomes(
  outcomes: ReadonlyMap<string, HostOutcome>,
  colors: Colors,
  write: HostOutputSession['write'],
): void {
  const errors = [...outcomes.values()].flatMap((outcome) => (outcome.kind === 'failed' ? [outcome.error] : []))
  const deployErrors = errors.filter((error) => error instanceof DeployError)
  const unexpectedErrors = errors.filter((error) => !(error instanceof DeployError))
  const headline = `${errors.length} of ${countText(outcomes.size, 'host')} did not answer`
  const texts = [
    ...outcomeLines(outcomes, colors),
    ...(deployErrors.length === 0 ? [] : [wordError(combineErrors(deployErrors, headline), colors)]),
    ...unexpectedErrors.map((error) => wordError(error, colors)),
  ]
  for (const text of texts) void write('stderr', `${fit(text, columnsOf(process.stderr))}\n`)
}

function highestExitCode(outcomes: readonly HostOutcome[]): number {
  const codes = outcomes.map((outcome): number => {
    if (outcome.kind === 'exit') return outcome.code
    return outcome.kind === 'failed' ? exitCode.failed : exitCode.interrupted
  })
  return Math.max(exitCode.done, ...codes)
}

/** Lists the hosts where a command failed, with one line for each exit code. */
function outcomeLines(outcomes: ReadonlyMap<string, HostOutcome>, colors: Colors): string[] {
  const codes = Map.groupBy(
    [...outcomes].flatMap(([host, outcome]) => (outcome.kind === 'exit' ? [{ host, code: outcome.code }] : [])),
    ({ code }) => code,
  )
  const mayStillRun = [...outcomes].filter(([, outcome]) => outcome.kind === 'interrupted' && !outcome.ended)
  const names = (hosts: readonly string[]): string => colors.bold(cleanLine(hosts.join(', ')))
  return [
    ...[...codes]
      .filter(([code]) => code !== 0)
      .toSorted(([a], [b]) => a - b)
      .map(([code, same]) => `${colors.red('✖')} ${names(same.map(({ host }) => host))}: exit code ${code}`),
    ...(mayStillRun.length === 0
      ? []
      : [
          `${colors.yellow('!')} ${names(mayStillRun.map(([host]) => host))}: interrupted, but the host did not confirm it: the command may still be running`,
        ]),
  ]
}

/** How a command ended on one host. `failed`: the host was unreachable, or the connection was lost. */
type HostOutcome = StreamEnd | { kind: 'failed'; error: Error }

interface StreamAll {
  what: string
  signal: AbortSignal
  timeoutMs(host: string): number
  onOutput: (host: string, stream: OutputStream, bytes: Uint8Array) => Promise<void> | undefined
  onEnd: (host: string, outcome: HostOutcome) => void
}

/** Runs one command on all hosts in parallel. A failed or unreachable host does not delay the others. */
async function streamAll(
  connections: ReadonlyMap<string, Connection>,
  words: readonly string[],
  { what, signal, timeoutMs, onOutput, onEnd }: StreamAll,
): Promise<Map<string, HostOutcome>> {
  const outcomes = await Promise.all(
    [...connections].map(async ([name, connection]): Promise<[string, HostOutcome]> => {
      const outcome = await streamOn(name, connection)
      onEnd(name, outcome)
      return [name, outcome]
    }),
  )
  return new Map(outcomes)

  async function streamOn(name: string, connection: Connection): Promise<HostOutcome> {
    if (connection.kind === 'unreachable') return { kind: 'failed', error: connection.error }
    try {
      return await connection.host.stream(words, {
        what,
        signal,
        timeoutMs: timeoutMs(name),
        onOutput: (stream, bytes) => onOutput(name, stream, bytes),
      })
    } catch (error) {
      // `stream` rejects at an abort only if the command has not started yet, so nothing is left running on this host.
      if (signal.aborted) return { kind: 'interrupted', ended: true }
      return { kind: 'failed', error: error as Error }
    }
  }
}
