import { readFile } from 'node:fs/promises'

import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { removeRecord } from '../last-run.ts'
import { removeCronLines } from './crontab.ts'
import { jobOf } from './job.ts'
import { localScheduler } from './own-scheduler.ts'

export function uninstall(options: CommonOptions): Promise<ExitCode> {
  let notes: string[] | undefined
  // Remove the timer before connecting, so that this also works if the hosts no longer exist.
  const adapt = async ({ cluster }: Pick<Session, 'cluster'>): Promise<Cluster> => {
    notes ??= await removeSchedules(cluster)
    return cluster
  }
  return withSession({ command: 'maintain', adapt }, options, async (session) => {
    const { emit, connections, changed } = session
    const none = 'this machine has no timer for this inventory; remove a cron job or a CI job yourself'
    for (const message of notes?.length ? notes : [none]) emit({ type: 'note', message })
    const failed = await removeRecord(session)
    for (const name of connections.keys()) if (!failed.includes(name)) changed.add(name)
    if (failed.length === 0) return exitCode.done
    throw new DeployError({
      host: failed.join(', '),
      message: 'the record of maintain could not be removed, so status still expects further runs',
      next: 'run the same command again once the host answers',
    })
  })
}

/** Returns a note for each timer and line of the crontab that this inventory had. */
async function removeSchedules(cluster: Cluster): Promise<string[]> {
  const job = jobOf(cluster)
  const scheduler = localScheduler(cluster.name)
  const hasTimer = scheduler.isFor(job, await readFile(scheduler.service, 'utf8').catch(() => ''))
  if (hasTimer) await scheduler.remove()
  return [...(hasTimer ? [`removed ${scheduler.timer}`] : []), ...(await removeCronLines(job))]
}
