import { layoutOf } from '#deployed/layout.ts'
import { differing, putFiles, textFile } from '#desired/file.ts'
import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reached, reachedHosts, type ObservedHost, type ObservedState } from '#observe/state.ts'
import type { TakenBack } from '#observe/taken-back.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { singleChange } from '#session/stages/scope.ts'
import { certificates } from '#steps/certificates.ts'
import { discardRollbackFiles } from '#steps/discard-rollback-files.ts'
import { stage } from '#steps/playbook.ts'
import { rollingRestart } from '#steps/rolling-restart.ts'
import { start } from '#steps/start.ts'

/**
 * Returns the stages of a takeback: after the controller's lost directory `pki/` was rebuilt from the hosts, they
 * record that on the hosts and install its certificates. A member restarts only if it must trust other CAs.
 */
export function takebackStages(taken: TakenBack): EtcdStage[] {
  const steps = [recordTakeback(taken), discardRollbackFiles, certificates, start, rollingRestart]
  return [stage('the hosts have the files of this pki/', steps)]
}

/**
 * The inventory may be old, or written from the hosts with gaps, so the run applies none of its settings, and issues no
 * certificate for a client. `atRebuild` has the hosts as they were when `pki/` was rebuilt.
 */
export function takingBack(atRebuild: ObservedState): ChangeRun {
  return {
    // The only setting that may change is the checksum of the trusted CAs, which causes that restart.
    scope: { ...singleChange, settings: ['DEPLOYED_TRUST'] },
    // Accept members on another release than the inventory's, and only warn of unreachable hosts.
    mixesReleases: true,
    withoutUnreachable: true,
    clusterDuring: (cluster) => ({ ...cluster, tls: { ...cluster.tls, clients: {} } }),
    correct: (cluster, name, hostState) => withoutImportedFiles(cluster, name, hostState, atRebuild),
  }
}

/**
 * Hides the contents of the files that the rebuild of `pki/` has already imported or rejected, so that a stray CA on
 * one host does not make preflight refuse the run. Files that someone has changed since then are still checked.
 */
function withoutImportedFiles(
  cluster: Cluster,
  name: NodeName,
  hostState: ObservedHost,
  atRebuild: ObservedState,
): ObservedHost {
  if (hostState.kind !== 'reached') return hostState
  const { peerCa, serverCert, peerCert, clientCrl } = layoutOf(cluster)
  const files = new Map(hostState.files)
  for (const path of [peerCa, serverCert, peerCert, clientCrl]) {
    const file = files.get(path)
    if (file === undefined || file.sha256 !== reached(atRebuild, name)?.files.get(path)?.sha256) continue
    const { text: _, ...withoutText } = file
    files.set(path, withoutText)
  }
  return { ...hostState, files }
}

function recordTakeback(taken: TakenBack): EtcdStep {
  return {
    name: 'takeback',
    next: ({ cluster }, observed) => {
      const rights = { mode: 0o600, owner: 'root', group: 'root' }
      const file = textFile(layoutOf(cluster).takenBack, `${JSON.stringify(taken)}\n`, rights)
      return reachedHosts(observed).flatMap(([host, hostState]) => {
        if (differing(hostState, [file]).length === 0) return []
        const { diff: _, ...change } = putFiles(observed, host, 'record that the cluster was taken back', [file])
        return [{ ...change, why: 'other copies of pki/ are outdated from now on' }]
      })
    },
  }
}
