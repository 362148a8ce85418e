import { combineErrors, DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import { connectedHosts, saveJournal } from '#features/journal/api.ts'
import { requireBackupSettings } from '#features/past/api.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseFile } from '#observe/data/stored-database.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { jobLayoutOf } from './job/layout.ts'

/**
 * Runs `backup now`: starts the backup job that a systemd timer normally starts. The hosts run it one after the other,
 * because each reads the whole database of a member. Then it saves the journal, the log of changes between backups.
 */
export function backupNow(options: ChangeOptions): Promise<ExitCode> {
  return withSession({ command: 'backup now' }, options, async (session) => {
    requireBackupSettings(session.cluster)
    const errors: DeployError[] = []
    for (const name of session.connections.keys()) {
      // `session.on` has the hosts of `--on`, if that is given.
      if (session.on?.has(name) === false) continue
      try {
        await saveOn(session, name)
      } catch (error) {
        if (session.signal.aborted || !(error instanceof DeployError)) throw error
        errors.push(error)
      }
    }
    const hosts = connectedHosts(session).filter((name) => session.on?.has(name) !== false)
    if (session.on === undefined) await respreadTimers(session, hosts)
    if (!(await saveJournal(session, hosts)))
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

/**
 * Runs the backup job on one host. Only a restore passes `restoreDescription`, for the first backup of its new cluster.
 * The text is stored with the backup, and keeps the job from deleting backups of another cluster ID.
 */
export async function saveOn(
  { cluster, connections, signal, emit }: Session,
  name: string,
  restoreDescription = '',
): Promise<void> {
  const unit = `${cluster.service.name}-backup.service`
  const what = `save a backup on ${name}`
  await task(emit, { id: `backup-${name}`, what }, async (onProgress) => {
    const options = { what, signal, timeoutMs: 24 * 3_600_000, onProgress }
    const args = [
      unit,
      requireBackupSettings(cluster).directory,
      databaseFile(clusterOn(cluster, name)),
      restoreDescription,
      jobLayoutOf(cluster).cache,
    ]
    const { code, stdout } = await runScript(hostOf(connections, name), { text: start, args }, options)
    const lines = stdout.trim()
    if (code === 0) {
      emit({
        type: 'note',
        message: `${name}: ${lines.split('\n').findLast((line) => line.startsWith('saved ')) ?? lines}`,
      })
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

const start = shellFile(import.meta.url, './start-job.sh')
