import { shellFile } from '#base/shell-file.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import { turnS } from '#inventory/turns.ts'
import { hangCode, patienceS, stallIn, withoutStalls } from '#observe/disk/unless-hanging.ts'
import type { Session } from '#session/session.ts'
import { asResult, connectedHosts, journalUnit } from './read/on-hosts.ts'

/**
 * Makes the hosts save the journal now. On a failure, it only warns and returns false, because a cluster at its quota
 * must still be compacted. Does nothing without `backup.journal`. Waits for a host until it has made no progress for
 * `waitS`.
 */
export async function saveJournal(
  session: Pick<Session, 'cluster' | 'connections' | 'signal' | 'emit'>,
  hosts = connectedHosts(session),
  waitS = patienceS.full,
): Promise<boolean> {
  const { cluster, connections, signal, emit } = session
  const { journalS: everyS, directory = '' } = cluster.backup ?? {}
  if (everyS === undefined || hosts.length === 0) return true
  const what = 'save the journal'
  const saveOn = async (host: string): Promise<boolean> => {
    const args = [journalUnit(cluster), String(turnS(cluster, host, everyS)), directory, String(waitS)]
    const script = { text: saveNow, args }
    const onLine = (_: number, line: string): void => {
      const cause = stallIn(line)
      if (cause !== undefined) emit({ type: 'warning', host, message: `its journal makes no progress: ${cause}` })
    }
    const options = { what, signal, timeoutMs: 900_000, onLine }
    const { code, stdout, stderr } = await runScript(hostOf(connections, host), script, options).catch(asResult(signal))
    if (code === hangCode)
      emit({ type: 'warning', host, code: 'journal-failed', message: `its journal hangs: ${stderr.trim()}` })
    else if (code !== 0) emit({ type: 'warning', host, ...journalFailed(withoutStalls(stdout) || stderr.trim()) })
    return code === 0
  }
  return task(emit, { id: 'journal', what }, async () => (await Promise.all(hosts.map(saveOn))).every(Boolean))
}

export function journalFailed(cause: string): { code: string; message: string } {
  return { code: 'journal-failed', message: `the last run of its journal has failed: ${cause}` }
}

const saveNow = shellFile(import.meta.url, './save-now.sh')
