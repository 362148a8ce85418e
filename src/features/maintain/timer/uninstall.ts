import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'

import { removePath } from '#base/durable-files.ts'
import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { removeRecord } from '../last-run.ts'
import { jobOf, markOf } from './job.ts'
import { runProgram } from './programs.ts'
import { systemctl, unitsOf } from './systemd.ts'

export function uninstall(options: CommonOptions): Promise<ExitCode> {
  let removed: string | undefined
  // Remove the timer before connecting, so that this also works if the hosts no longer exist.
  const adapt = async ({ cluster }: Pick<Session, 'cluster'>): Promise<Cluster> => {
    removed ??= await removeTimer(cluster)
    return cluster
  }
  return withSession({ command: 'maintain', adapt }, options, async (session) => {
    const { emit, connections, changed } = session
    const none = 'this machine has no timer for this inventory; remove a cron job or a CI job yourself'
    emit({ type: 'note', message: removed === undefined ? none : `removed ${removed}` })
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

/** Returns the path of the timer, if this inventory had one. */
async function removeTimer(cluster: Cluster): Promise<string | undefined> {
  const units = unitsOf(cluster.name)
  if (!(await readFile(units.service, 'utf8').catch(() => '')).startsWith(markOf(jobOf(cluster)))) return undefined
  if (existsSync(units.timer)) await systemctl(units, 'disable', '--now', `${units.name}.timer`)
  await systemctl(units, 'stop', `${units.name}.service`)
  // This fails if the last run has succeeded, and systemd has forgotten the service.
  await runProgram(['systemctl', ...units.scope, 'reset-failed', `${units.name}.service`])
  for (const path of [units.timer, units.service]) removePath(path)
  await systemctl(units, 'daemon-reload')
  return units.timer
}
