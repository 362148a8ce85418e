import type { EtcdStage } from '../desired/state.ts'
import { DeployError } from '../base/errors.ts'
import { seeHosts } from '../observe/hosts.ts'
import { isHealthy } from '../observe/members.ts'
import { reachedHosts } from '../observe/state.ts'
import type { ClusterChange } from './cluster-change.ts'
import type { Session } from './session.ts'

export type Inputs = NonNullable<ClusterChange['uses']>

export const noInputs: Inputs = { binaries: false, backupSecrets: false }

/** Returns the inputs of the controller that these stages use. */
export function inputsOf(stages: readonly Pick<EtcdStage, 'steps'>[]): Inputs {
  const names = new Set(stages.flatMap(({ steps }) => steps.map(({ name }) => name)))
  return { binaries: names.has('binaries') || names.has('next binaries'), backupSecrets: names.has(backupsStep) }
}

/** Throws if a file of `backup.secrets` cannot be read. */
export async function readBackupSecrets({ cluster, reveal }: Pick<Session, 'cluster' | 'reveal'>): Promise<void> {
  for (const source of Object.values(cluster.backup?.secrets ?? {})) await reveal(source)
}

/**
 * Returns false, after a warning, if the run must continue without `backup.secrets`, as a missing secret must not keep members down. The
 * hosts keep the secrets that they have.
 */
export async function hasBackupSecrets(session: Session, areOptional: boolean): Promise<boolean> {
  try {
    await readBackupSecrets(session)
    return true
  } catch (error) {
    if (!(error instanceof DeployError) || session.signal.aborted) throw error
    if (!areOptional && !(await hasMemberDown(session))) throw error
    session.emit({
      type: 'warning',
      message: `backup.secrets are neither checked nor installed, so copies of backups may fail: ${error.message}`,
      next: [...error.next, 'then install them: etcd-deploy up'],
    })
    return false
  }
}

/** Moves the timers for backups behind all stages, where their failure is a warning. */
export function withOptionalBackups(stages: readonly EtcdStage[]): EtcdStage[] {
  return stages.map((stage) => {
    const steps = stage.steps.filter(({ name }) => name === backupsStep)
    if (steps.length === 0) return stage
    const optional = { steps, what: 'the timers for backups', next: 'fix the cause, then run: etcd-deploy up' }
    return { ...stage, steps: stage.steps.filter((step) => !steps.includes(step)), optional }
  })
}

const backupsStep = 'backups'

async function hasMemberDown(session: Session): Promise<boolean> {
  const hosts = reachedHosts(await seeHosts(session)).map(([, on]) => on)
  return hosts.some(({ formed }) => formed !== undefined) && !hosts.every((on) => isHealthy(on))
}
