import { launchdScheduler } from './launchd.ts'
import type { Scheduler } from './scheduler.ts'
import { systemdScheduler } from './systemd.ts'

/** Returns the scheduler of this machine. */
export function ownScheduler(cluster: string): Scheduler {
  const name = `etcd-deploy-maintain-${cluster.replaceAll(/[^\w.-]/g, '_')}`
  return process.platform === 'darwin' ? launchdScheduler(name) : systemdScheduler(name)
}
