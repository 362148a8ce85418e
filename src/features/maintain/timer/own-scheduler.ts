import { maintainTimerName } from '#deployed/maintain-timer.ts'
import { launchdScheduler } from './launchd.ts'
import type { Scheduler } from './scheduler.ts'
import { systemdScheduler } from './systemd.ts'

/** Returns the scheduler of this machine. */
export function localScheduler(cluster: string): Scheduler {
  const name = maintainTimerName(cluster)
  return process.platform === 'darwin' ? launchdScheduler(name) : systemdScheduler(name)
}
