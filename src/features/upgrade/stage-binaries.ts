import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { DesiredFile } from '#desired/file.ts'
import type { EtcdStep } from '#desired/state.ts'
import type { Cluster } from '#inventory/model.ts'
import { isHealthy } from '#observe/members.ts'
import { pushedVersion } from '#observe/pushed-binaries.ts'
import type { ReachedHost } from '#observe/state.ts'
import { binariesToPush, binaryName, sumsArguments } from '#steps/binaries.ts'
import { changeEach, type HostChange } from '#steps/host-change.ts'

/**
 * Pushes the new binaries to all hosts, beside those in use, before the first member is upgraded. A member that crashes
 * meanwhile restarts with its old release.
 */
export const stageBinaries: EtcdStep = {
  name: 'next binaries',
  // The controller must have the binaries ready for this step.
  inputs: { binaries: true },
  next: (desired, observed) =>
    changeEach(observed, (hostState, host) => {
      const { cluster } = desired
      const { waiting: stagedVersion, installed } = hostState.upgrade ?? {}
      // `installed` is what the etcd binary reports. The pushed version is what etcd-deploy has recorded as installed.
      const isInUse = installed === cluster.version
      const isRecorded = pushedVersion(cluster, hostState) === cluster.version
      const desiredFiles = desired.members.get(host)?.binaries ?? []
      // Missing or damaged binaries may be the cause why a member is unhealthy.
      const isBroken = !isHealthy(hostState) && binariesToPush(cluster, hostState, desiredFiles).length > 0
      // Nothing is needed on this host, so only clean up. Returning undefined means that the host gets no change.
      if (isInUse && isRecorded && !isBroken) return stagedVersion === undefined ? undefined : removeStaged(cluster)
      if (stagedVersion === cluster.version) return isInUse && !isRecorded ? installRemaining(cluster) : undefined
      return desiredFiles.length === 0 ? undefined : push(cluster, hostState, desiredFiles)
    }),
}

function push(cluster: Cluster, { upgrade }: ReachedHost, desiredFiles: readonly DesiredFile[]): HostChange {
  const { nextDir } = layoutOf(cluster)
  return {
    what: `push ${desiredFiles.map(binaryName).join(', ')} ${cluster.version} beside those in use`,
    why: `the host has etcd ${upgrade?.installed ?? 'of another release'}`,
    script: {
      text: pushNext,
      args: [nextDir, ...sumsArguments(cluster, desiredFiles)],
      files: desiredFiles.map((file) => ({ ...file, path: `${nextDir}/${binaryName(file)}` })),
    },
    timeoutMs: 600_000,
    after: nowWaiting(cluster.version),
  }
}

/** Removes staged binaries that remain after a rollback. */
function removeStaged(cluster: Cluster): HostChange {
  return {
    what: 'remove unneeded staged binaries',
    why: `etcd ${cluster.version} is already installed`,
    script: { text: removeNext, args: [layoutOf(cluster).nextDir] },
    timeoutMs: 60_000,
    after: nowWaiting(undefined),
  }
}

/** Installs the remaining binaries if a boot interrupted the restart of the member. */
function installRemaining(cluster: Cluster): HostChange {
  const { nextDir, binarySums } = layoutOf(cluster)
  return {
    what: 'install the remaining staged binaries',
    why: `etcd ${cluster.version} is already in use`,
    script: { text: takeNext, args: [nextDir, binarySums] },
    timeoutMs: 60_000,
    after: nowWaiting(undefined),
  }
}

/** Predicts the host's state after a change, for plans: `waiting` is the version of the staged binaries, if any. */
function nowWaiting(waiting: string | undefined): HostChange['after'] {
  return ({ upgrade }) => ({ upgrade: upgrade && { ...upgrade, waiting } })
}

const takeNext = shellFile(import.meta.url, './take-waiting.sh')
const pushNext = shellFile(import.meta.url, './push-next.sh')
const removeNext = shellFile(import.meta.url, './remove-next.sh')
