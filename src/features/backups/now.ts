import { combineErrors, DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import { connectedHosts, saveJournal } from '#features/journal/api.ts'
import { requireBackupSettings } from '#features/past/api.ts'
import { hangCode, patienceS, stallIn, withoutStalls } from '#observe/disk/unless-hanging.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { startJob } from './start-job.ts'

/**
 * Runs `backup now`: starts the backup job that a systemd timer normally starts. The hosts run it one after the other,
 * because each reads the whole database of a member. Then it saves the journal, the log of changes between backups.
 */
export function backupNow(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'backup now' }, options, async (session) => {
    requireBackupSettings(session.cluster)
    // `session.on` has the hosts of `--on`, if that is given.
    const isChosen = (name: string): boolean => session.on?.has(name) !== false
    const errors = await saveOnEach(session, [...session.connections.keys()].filter(isChosen))
    const hosts = connectedHosts(session).filter(isChosen)
    if (session.on === undefined) await respreadTimers(session, hosts)
    // The journal uses the same directory and the same `copyWith`, so it would only hang for another minute.
    const waitS = errors.some(({ code }) => code === 'backup-hangs') ? patienceS.brief : patienceS.full
    if (!(await saveJournal(session, hosts, waitS)))
      errors.push(
        new DeployError({
          code: 'journal-failed',
          message: 'the journal was not saved on all hosts',
          next: 'fix the cause above, then run the same command again',
        }),
      )
    if (errors.length > 0) throw combineErrors(errors, `${errors.length} backups have failed`)
    return exitCode.done
  })
}

/** Starts each host's job when the one before has ended or stalled, and returns the errors of all. */
async function saveOnEach(session: Session, hosts: readonly string[]): Promise<DeployError[]> {
  const jobs: Promise<PromiseSettledResult<void>[]>[] = []
  for (const host of hosts) {
    const stalled = Promise.withResolvers<void>()
    const onStall = (cause: string): void => {
      session.emit({ type: 'warning', host, message: `its backup makes no progress: ${cause}` })
      stalled.resolve()
    }
    const job = Promise.allSettled([saveOn(session, host, { waitS: patienceS.full, onStall })])
    jobs.push(job)
    await Promise.race([job, stalled.promise])
    session.signal.throwIfAborted()
  }
  const outcomes = await Promise.all(jobs)
  session.signal.throwIfAborted()
  const errors: DeployError[] = []
  for (const outcome of outcomes.flat()) {
    if (outcome.status === 'fulfilled') continue
    if (!(outcome.reason instanceof DeployError)) throw outcome.reason
    errors.push(outcome.reason)
  }
  return errors
}

/**
 * Staggers the hosts' timers again after all have run at once. The first host keeps its schedule. A failure only leaves
 * the next backups close together, so it is ignored.
 */
async function respreadTimers({ cluster, connections, signal }: Session, hosts: readonly string[]): Promise<void> {
  const script = { text: restoreTurn, args: [`${cluster.service.name}-backup.timer`] }
  const options = { what: 'spread the next backups', signal, timeoutMs: 60_000 }
  await Promise.allSettled(hosts.slice(1).map((host) => runScript(hostOf(connections, host), script, options)))
}

const restoreTurn = shellFile(import.meta.url, './restore-turn.sh')

interface Saving {
  /** The seconds without progress after which the wait ends. The job itself keeps running. */
  waitS: number
  /** Called with the cause after ten seconds without progress, if the wait goes on. */
  onStall?: (cause: string) => void
  /**
   * Only for the first backup of a restored cluster. The text is stored with the backup, and keeps the job from deleting
   * backups of another cluster ID.
   */
  restoreDescription?: string
}

/** Runs the backup job on one host. */
export async function saveOn(
  { cluster, connections, signal, emit }: Session,
  name: string,
  { waitS, onStall, restoreDescription }: Saving,
): Promise<void> {
  requireBackupSettings(cluster)
  const unit = `${cluster.service.name}-backup.service`
  const what = `save a backup on ${name}`
  const onLine = (_: number, line: string): void => {
    const cause = stallIn(line)
    if (cause !== undefined) onStall?.(cause)
  }
  await task(emit, { id: `backup-${name}`, what }, async (onProgress) => {
    const options = { what, signal, timeoutMs: 24 * 3_600_000, onProgress, onLine }
    const script = startJob(cluster, name, waitS, restoreDescription)
    const { code, stdout, stderr } = await runScript(hostOf(connections, name), script, options)
    if (code === hangCode)
      throw new DeployError({
        host: name,
        code: 'backup-hangs',
        message: 'the backup job hangs',
        tried: `systemctl start ${unit}`,
        answered: stderr.trim(),
        next: [
          'repair what hangs; the job keeps waiting, and no other backup starts on this host meanwhile',
          `to end the job: ${suggest`exec --sudo --on ${name} -- systemctl kill -s KILL ${unit}`}`,
        ],
      })
    const lines = withoutStalls(stdout)
    if (code === 0) {
      // The output of `copyWith` may have pushed this line out of the end of the journal.
      const saved = lines.split('\n').findLast((line) => line.startsWith('saved ')) ?? 'saved a backup'
      const copied = /^copied with copyWith$/m.test(lines) ? '; copyWith has copied it' : ''
      emit({ type: 'note', message: `${name}: ${saved}${copied}` })
      for (const line of lines.split('\n'))
        if (noteworthyLine.test(line)) emit({ type: 'warning', host: name, message: line })
      return
    }
    throw new DeployError({
      host: name,
      code: 'backup-failed',
      message: failures[code] ?? 'the backup has failed',
      tried: `systemctl start ${unit}`,
      answered: lines,
      next:
        code === notInstalled
          ? `install it: ${suggest`up`}`
          : `fix the cause above; more: journalctl -u ${unit} on ${name}`,
    })
  })
}

/** An exit code of start-job.sh, as are the keys of `failures`. */
const notInstalled = 5
const failures: Record<number, string> = {
  [notInstalled]: 'this host has no job for backups yet',
  124: 'the job still runs',
}

/** Lines of a successful job that the user must see. */
const noteworthyLine = /^(the (data of|number of keys|keys could not)|no other member) |: the disk is too small/
