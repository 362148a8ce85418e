import { combineErrors, DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { CommonOptions } from '#session/options.ts'
import { contextOf, withSession, type Session } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { table } from '#ui/table.ts'
import { cleanLine } from '#ui/text.ts'
import { accessPath, historyPath, type HistoryEntry } from './entry.ts'
import { mergeHistories } from './merge.ts'

/** The output of `history --json`. */
export interface HistoryJson {
  v: 1
  type: 'history'
  /** The oldest first. */
  entries: HistoryEntry[]
  /** The hosts whose history could not be read. */
  unread: string[]
}

export function history(options: CommonOptions & { limit: number }): Promise<ExitCode> {
  return withSession({ command: 'history', stdout: 'answer' }, options, async (session) => {
    const { outputs, failures } = await readHistories(session, { withAccess: true })
    if (outputs.length === 0) throw combineErrors([...failures.values()], 'the history could not be read on any host')
    for (const [host, { message }] of failures)
      session.emit({ type: 'warning', host, message: `its history is left out: ${message}` })
    const entries = mergeHistories(outputs, session.cluster.name).slice(-options.limit)
    const output: HistoryJson = { v: 1, type: 'history', entries, unread: [...failures.keys()].toSorted() }
    session.answer(`${options.json === true ? JSON.stringify(output) : await historyText(output)}\n`)
    return exitCode.done
  })
}

/**
 * Reads the history file of each host. Each output begins with a line that names the run that holds the host's lock, if
 * any. `withAccess` includes the commands that take no lock.
 */
export async function readHistories(
  session: Session,
  { limitMs, withAccess = false }: { limitMs?: number; withAccess?: boolean },
): Promise<{ outputs: string[]; failures: Map<string, DeployError> }> {
  const { cluster, connections, fence, signal, timeoutMs } = { ...session, ...contextOf(session) }
  const accessFiles = withAccess ? [`${accessPath(cluster)}.1`, accessPath(cluster)] : []
  const script = { text: readHistory, args: [fence.dir, historyPath(cluster), ...accessFiles] }
  const what = 'read the history'
  const failures = new Map<string, DeployError>()
  const read = cluster.nodes.map(async ({ name }) => {
    try {
      const result = await runScript(hostOf(connections, name), script, {
        what,
        signal,
        timeoutMs: limitMs ?? timeoutMs(name),
      })
      if (result.code !== 0) throw new DeployError(scriptFailure(name, what, result))
      return [result.stdout]
    } catch (error) {
      if (signal.aborted || !(error instanceof DeployError)) throw error
      failures.set(name, error)
      return []
    }
  })
  return { outputs: (await Promise.all(read)).flat(), failures }
}

async function historyText({ entries, unread }: HistoryJson): Promise<string> {
  if (entries.length === 0 && unread.length > 0)
    return `The history on ${unread.join(', ')} is unknown. The other hosts have recorded no change.`
  if (entries.length === 0) return 'The hosts have recorded no change yet.'
  const colors = await loadColorsFor('stdout')
  const styles = {
    paused: colors.yellow,
    running: colors.yellow,
    begun: colors.yellow,
    failed: colors.red,
    interrupted: colors.red,
  }
  const columns = ['TIME (UTC)', 'ADMINISTRATOR', 'CONTROLLER', 'RESULT', 'VERSION', 'COMMAND']
  const rows = entries.map(({ time, administrator, controller, result, version, command }) => [
    time.slice(0, 19).replace('T', ' '),
    administrator,
    controller,
    result === 'done' ? result : { text: result, style: styles[result] },
    version,
    command,
  ])
  const [head = '', ...lines] = table(
    columns.map((title) => ({ title })),
    rows,
    { colors },
  ).split('\n')
  const body = entries.flatMap((entry, index) => [
    lines[index] ?? '',
    ...detailsOf(entry).map((detail) => colors.dim(`  ${cleanLine(detail, 4000)}`)),
  ])
  return [head, ...body].join('\n')
}

function detailsOf({ sshKeys = [], git, ciJob, changedKeys }: HistoryEntry): string[] {
  const origin = [
    ...sshKeys.map((key) => `key ${key}`),
    ...(git === undefined ? [] : [`commit ${git.commit.slice(0, 12)}${git.modified ? ', modified' : ''}`]),
    ...(ciJob === undefined ? [] : [`job ${ciJob}`]),
  ]
  return [
    ...(origin.length === 0 ? [] : [origin.join('; ')]),
    ...(changedKeys === undefined ? [] : [`changed: ${changedKeys.join(', ')}`]),
  ]
}

const readHistory = shellFile(import.meta.url, './read-history.sh')
