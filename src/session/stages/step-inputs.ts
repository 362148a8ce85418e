import { DeployError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { featureFiles, type FeatureFiles } from '#deployed/feature-files.ts'
import type { EtcdStage } from '#desired/state.ts'
import type { Cluster, RevealSecret } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts } from '#observe/state.ts'
import type { Session } from '../session.ts'
import type { ChangeRun } from './cluster-change.ts'
import { refuseReplacedSecrets } from './replaced-secrets.ts'

/** What the steps of a run need from the controller: etcd's binaries, and the secrets of features such as backups. */
export type Inputs = NonNullable<ChangeRun['uses']>

export const noInputs: Inputs = { binaries: false, secretsOf: [] }

/** Returns the inputs of the controller that these stages use. */
export function inputsOf(stages: readonly Pick<EtcdStage, 'steps'>[]): Inputs {
  const inputs = stages.flatMap(({ steps }) => steps.flatMap((step) => step.inputs ?? []))
  return {
    binaries: inputs.some(({ binaries }) => binaries === true),
    secretsOf: [...new Set(inputs.flatMap(({ files }) => files ?? []))],
  }
}

/** Returns the secrets among these files, by their paths on the hosts. Throws if one cannot be read. */
export async function readSecrets(
  { cluster, reveal }: { cluster: Cluster; reveal: RevealSecret },
  fileSets: readonly FeatureFiles[] = featureFiles(),
): Promise<ReadonlyMap<string, Secret>> {
  const secrets = new Map<string, Secret>()
  for (const file of fileSets.flatMap((files) => files.list(cluster)))
    if (file.kind === 'secret') secrets.set(file.path, await reveal(file.source))
  return secrets
}

/**
 * Leaves out the features whose secrets cannot be read, with a warning, if they are optional or a member is down: a
 * missing secret must not keep members down. The hosts keep the secrets that they have.
 */
export async function withReadableSecrets(
  session: Session,
  fileSets: readonly FeatureFiles[],
  { areOptional }: { areOptional: boolean },
): Promise<FeatureFiles[]> {
  const readable: FeatureFiles[] = []
  for (const files of fileSets) {
    try {
      // Do not ask during an operation: it may have stopped the old cluster already, so waiting would extend the
      // downtime.
      await refuseReplacedSecrets(session, await readSecrets(session, [files]), { mayAsk: !areOptional })
      readable.push(files)
    } catch (error) {
      if (!(error instanceof DeployError) || session.signal.aborted) throw error
      if (!areOptional && !(await hasMemberDown(session))) throw error
      session.emit({
        type: 'warning',
        message: `${files.withoutSecrets}: ${error.message}`,
        next: [...error.next, `then install them: ${suggest`up`}`],
      })
    }
  }
  return readable
}

/**
 * Moves the steps that install the files of features, such as backups, to the `optional` part of their stage. The
 * engine runs that part after the last stage, and only warns if it fails.
 */
export function withOptionalFiles(stages: readonly EtcdStage[]): EtcdStage[] {
  return stages.map((stage) => {
    const installed = inputsOf([stage]).secretsOf
    if (installed.length === 0) return stage
    const steps = stage.steps.filter(({ inputs }) => inputs?.files !== undefined)
    const what = installed.map((files) => files.what).join(' and ')
    const optional = { steps, what, next: `fix the cause, then run: ${suggest`up`}` }
    return { ...stage, steps: stage.steps.filter((step) => !steps.includes(step)), optional }
  })
}

async function hasMemberDown(session: Session): Promise<boolean> {
  // Only a cluster that was bootstrapped, as the marker `formed` shows, can have a member that is down.
  const hosts = reachedHosts(await observeHosts(session)).map(([, hostState]) => hostState)
  return hosts.some(({ formed }) => formed !== undefined) && !hosts.every((hostState) => isHealthy(hostState))
}
