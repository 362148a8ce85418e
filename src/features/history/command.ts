import { combineErrors, DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import type { CommonOptions } from '#session/options.ts'
import { contextOf, withSession, type Session } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { columnsOf } from '#ui/fit.ts'
import { accessPath, historyPath, type HistoryEntry } from './entry.ts'
import { mergeHistories } from './merge.ts'
import { entriesText } from './text.ts'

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
  return entriesText(entries, await loadColorsFor('stdout'), columnsOf(process.stdout))
}

const readHistory = shellFile(import.meta.url, './read-history.sh')
