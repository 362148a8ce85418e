import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import { turnS } from '#inventory/turns.ts'
import type { Session } from '#session/session.ts'
import { asResult, connectedHosts, journalUnit } from './read/on-hosts.ts'

/**
 * Makes the hosts save the journal now. On a failure, it only warns and returns false, because a cluster at its quota
 * must still be compacted. Does nothing without `backup.journal`.
 */
export async function saveJournal(
  session: Pick<Session, 'cluster' | 'connections' | 'signal' | 'emit'>,
  hosts = connectedHosts(session),
): Promise<boolean> {
  const { cluster, connections, signal, emit } = session
  const everyS = cluster.backup?.journalS
  if (everyS === undefined || hosts.length === 0) return true
  const what = 'save the journal'
  const saveOn = async (host: string): Promise<boolean> => {
    const script = { text: saveNow, args: [journalUnit(cluster), String(turnS(cluster, host, everyS))] }
    const options = { what, signal, timeoutMs: 900_000 }
    const { code, stdout, stderr } = await runScript(hostOf(connections, host), script, options).catch(asResult(signal))
    if (code !== 0) emit({ type: 'warning', host, ...journalFailed(stdout.trim() || stderr.trim()) })
    return code === 0
  }
  return task(emit, { id: 'journal', what }, async () => (await Promise.all(hosts.map(saveOn))).every(Boolean))
}

export function journalFailed(cause: string): { code: string; message: string } {
  return { code: 'journal-failed', message: `the last run of its journal has failed: ${cause}` }
}

const saveNow = shellFile(import.meta.url, './save-now.sh')
