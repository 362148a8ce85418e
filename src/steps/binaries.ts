import type { ErrorFacts } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { allowInFapolicyd } from '#deployed/service/diagnosis.ts'
import { managedHeader } from '#deployed/service/unit.ts'
import { withReplacedBinary } from '#desired/compare-process.ts'
import { onceInstalled, textFile, type DesiredFile } from '#desired/file.ts'
import type { DesiredState, EtcdChange, EtcdStep } from '#desired/state.ts'
import { scriptFailure } from '#engine/script-failure.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { binarySum, currentRecord, isAsPushed, pushedVersion } from '#observe/pushed-binaries.ts'
import { reachedHosts, withFiles, type ObservedFile, type ReachedHost } from '#observe/state.ts'
import { hostChange } from './host-change.ts'

/**
 * The step that uploads (pushes) etcd, etcdctl and etcdutl to the hosts, which verify and install them. To save time, a
 * member of a new cluster gets etcdutl only later, from `pushAsItStarts`.
 */
export const binaries: EtcdStep = {
  name: 'binaries',
  inputs: { binaries: true },
  next: (desired, observed) =>
    reachedHosts(observed).flatMap(([host, hostState]) => {
      const desiredFiles = desired.members.get(host)?.binaries ?? []
      const { etcdutl } = layoutOf(desired.cluster)
      return pushChanges(
        desired,
        host,
        hostState,
        awaitsFirstStart(desired, hostState) ? desiredFiles.filter(({ path }) => path !== etcdutl) : desiredFiles,
      )
    }),
}

/**
 * Whether the member is yet to start for the first time in a new cluster. etcd then waits about a second for its first
 * election, which leaves time to push etcdutl. etcdctl cannot wait: a rerun of an interrupted bootstrap needs it to
 * read the member list.
 */
function awaitsFirstStart({ formation, restores }: DesiredState, hostState: ReachedHost): boolean {
  // Restoring a snapshot needs etcdutl before the start.
  if (restores !== undefined) return false
  // `formed` is the host's marker of an earlier bootstrap.
  return formation.kind === 'bootstrap' && hostState.formed === undefined && hostState.process === undefined
}

/**
 * Returns the change that runs the shell code `scriptPrefix`, lets systemd start the member, and pushes etcdutl
 * meanwhile. Returns none if this is not the first start in a new cluster, or if nothing is missing.
 */
export function pushAsItStarts(
  desired: DesiredState,
  host: NodeName,
  hostState: ReachedHost,
  scriptPrefix: string,
): EtcdChange[] {
  if (!awaitsFirstStart(desired, hostState)) return []
  return pushChanges(desired, host, hostState, desired.members.get(host)?.binaries ?? []).map(
    ({ what, script, ...change }) => ({
      ...change,
      what: `${what} as the member starts`,
      script: {
        ...script,
        text: scriptPrefix + beginStart + script.text,
        args: [`${desired.cluster.service.name}.service`, ...(script.args ?? [])],
      },
    }),
  )
}

const beginStart = shellFile(import.meta.url, './begin-start.sh')

/**
 * Uploads the binaries that are missing or differ. The host also keeps a file with their checksums, sizes and times
 * (`binarySums`), so that later runs need not hash them again.
 */
function pushChanges(
  { cluster }: DesiredState,
  host: NodeName,
  hostState: ReachedHost,
  desiredFiles: readonly DesiredFile[],
): EtcdChange[] {
  const missing = binariesToPush(cluster, hostState, desiredFiles)
  const areChecksumsRecorded = desiredFiles.every(({ path }) => currentRecord(cluster, hostState, path) !== undefined)
  if (missing.length === 0 && areChecksumsRecorded) return []
  const { etcd, binarySums, wasReady } = layoutOf(cluster)
  // If the binaries are right, only record their checksums. Replacing the file of etcd would force a restart of the
  // member.
  const what =
    missing.length === 0
      ? 'record the checksums of the binaries'
      : `push ${missing.map(binaryName).join(', ')} ${cluster.version}`
  const reasons = missing.map(({ path }) => `${path} ${hostState.files.has(path) ? 'differs' : 'missing'}`)
  const replacesEtcd = missing.some(({ path }) => path === etcd)
  return [
    hostChange(host, {
      what,
      why: reasons.join(', ') || `${binarySums} is outdated`,
      script: {
        text: installBinaries,
        args: [
          binarySums,
          // If the member has never run, the script tests whether fapolicyd lets this user run etcd. '' skips the test.
          hostState.files.has(wasReady) ? '' : cluster.service.user,
          ...sumsArguments(cluster, desiredFiles),
        ],
        files: missing,
      },
      timeoutMs: 600_000,
      explain: (failure) =>
        /^#@ fapolicyd$/m.test(failure.stdout)
          ? deniedByFapolicyd(cluster, host, failure.stderr)
          : scriptFailure(host, what, failure),
      after: (current) => ({
        files: withFiles(current, predictedBinaryFiles(cluster, desiredFiles)),
        ...(replacesEtcd && current.process && { process: withReplacedBinary(current.process) }),
      }),
    }),
  ]
}

function deniedByFapolicyd(cluster: Cluster, host: NodeName, stderr: string): ErrorFacts {
  return {
    code: 'fapolicyd-denies',
    message: 'fapolicyd does not let etcd run, because no package has installed it',
    host,
    tried: `${layoutOf(cluster).etcd} --version, as user ${cluster.service.user}`,
    answered: stderr.trim(),
    next: [`as root on ${host}: ${allowInFapolicyd(cluster.paths.bin)}`, 'then run the same command again'],
  }
}

/**
 * The arguments with which write-sums.sh writes the file of checksums: header, version, then each checksum and path.
 */
export function sumsArguments(cluster: Cluster, desiredFiles: readonly DesiredFile[]): string[] {
  return [
    managedHeader(cluster),
    cluster.version,
    ...desiredFiles.flatMap(({ content, path }) => [content.sha256, path]),
  ]
}

export function binariesToPush(
  cluster: Cluster,
  hostState: ReachedHost,
  desiredFiles: readonly DesiredFile[],
): DesiredFile[] {
  return desiredFiles.filter((desired) => binarySum(cluster, hostState, desired.path) !== desired.content.sha256)
}

/** Whether the host has all programs of the inventory's release, unchanged since etcd-deploy has verified them. */
export function hasVerifiedBinaries(cluster: Cluster, hostState: ReachedHost): boolean {
  const { etcd, etcdctl, etcdutl } = layoutOf(cluster)
  const paths = [etcd, etcdctl, ...(atLeast(cluster.version, '3.6') ? [etcdutl] : [])]
  return (
    pushedVersion(cluster, hostState) === cluster.version && paths.every((path) => isAsPushed(cluster, hostState, path))
  )
}

export function binaryName({ path }: Pick<DesiredFile, 'path'>): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

/** Predicts the observed state of the binaries after the push. */
export function predictedBinaryFiles(cluster: Cluster, desiredFiles: readonly DesiredFile[]): [string, ObservedFile][] {
  // Each line has the checksum, the size, the modification time and the path. Predicted files have the time 0.
  const lines = desiredFiles.map(
    (desired) => `${desired.content.sha256} ${onceInstalled(desired).size} 0 ${desired.path}\n`,
  )
  const text = `${managedHeader(cluster)}\n# etcd ${cluster.version}\n${lines.join('')}`
  const rights = { mode: 0o644, owner: 'root', group: 'root' }
  const sums = textFile(layoutOf(cluster).binarySums, text, rights)
  return [...desiredFiles, sums].map((desired) => [desired.path, onceInstalled(desired)])
}

const installBinaries = shellFile(import.meta.url, './install-binaries.sh')
