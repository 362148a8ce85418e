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
 * Installs etcd and its tools once the host has verified them. To save time, a new member gets etcdutl only later,
 * while the member is starting.
 */
export const binaries: EtcdStep = {
  name: 'binaries',
  inputs: { binaries: true },
  next: (desired, observed) =>
    reachedHosts(observed).flatMap(([host, on]) => {
      const desiredFiles = desired.members.get(host)?.binaries ?? []
      const { etcdutl } = layoutOf(desired.cluster)
      return pushOf(
        desired,
        host,
        on,
        startsAsNew(desired, on) ? desiredFiles.filter(({ path }) => path !== etcdutl) : desiredFiles,
      )
    }),
}

/**
 * In a bootstrap, etcd waits about a second for its first election, and its host is idle. So `start` pushes etcdutl
 * during this time. etcdctl must be installed before: a rerun of an interrupted bootstrap needs it to read the member
 * list.
 */
function startsAsNew({ formation, restores }: DesiredState, on: ReachedHost): boolean {
  // Restoring a snapshot needs etcdutl before the start.
  if (restores !== undefined) return false
  return formation.kind === 'bootstrap' && on.formed === undefined && on.process === undefined
}

/** Runs `before`, lets systemd start the member, and pushes etcdutl while the member waits for its first election. */
export function pushAsItStarts(desired: DesiredState, host: NodeName, on: ReachedHost, before: string): EtcdChange[] {
  if (!startsAsNew(desired, on)) return []
  return pushOf(desired, host, on, desired.members.get(host)?.binaries ?? []).map(({ what, script, ...change }) => ({
    ...change,
    what: `${what} as the member starts`,
    script: {
      ...script,
      text: before + beginStart + script.text,
      args: [`${desired.cluster.service.name}.service`, ...(script.args ?? [])],
    },
  }))
}

const beginStart = shellFile(import.meta.url, './begin-start.sh')

function pushOf(
  { cluster }: DesiredState,
  host: NodeName,
  on: ReachedHost,
  desiredFiles: readonly DesiredFile[],
): EtcdChange[] {
  const missing = missingOf(cluster, on, desiredFiles)
  const isRecorded = desiredFiles.every(({ path }) => currentRecord(cluster, on, path) !== undefined)
  if (missing.length === 0 && isRecorded) return []
  const { etcd, binarySums, wasReady } = layoutOf(cluster)
  // An equal binary is not replaced, as its member would have to restart.
  const what =
    missing.length === 0
      ? 'record the checksums of the binaries'
      : `push ${missing.map(nameOf).join(', ')} ${cluster.version}`
  const reasons = missing.map(({ path }) => `${path} ${on.files.has(path) ? 'differs' : 'missing'}`)
  const replacesEtcd = missing.some(({ path }) => path === etcd)
  return [
    hostChange(host, {
      what,
      why: reasons.join(', ') || `${binarySums} is outdated`,
      script: {
        text: installBinaries,
        args: [binarySums, on.files.has(wasReady) ? '' : cluster.service.user, ...sumsArguments(cluster, desiredFiles)],
        files: missing,
      },
      timeoutMs: 600_000,
      explain: (failure) =>
        /^#@ fapolicyd$/m.test(failure.stdout)
          ? deniedByFapolicyd(cluster, host, failure.stderr)
          : scriptFailure(host, what, failure),
      after: (now) => ({
        files: withFiles(now, pushed(cluster, desiredFiles)),
        ...(replacesEtcd && now.process && { process: withReplacedBinary(now.process) }),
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

/** The arguments of write-sums.sh from `header` on. */
export function sumsArguments(cluster: Cluster, desiredFiles: readonly DesiredFile[]): string[] {
  return [
    managedHeader(cluster),
    cluster.version,
    ...desiredFiles.flatMap(({ content, path }) => [content.sha256, path]),
  ]
}

export function missingOf(cluster: Cluster, on: ReachedHost, desiredFiles: readonly DesiredFile[]): DesiredFile[] {
  return desiredFiles.filter((desired) => binarySum(cluster, on, desired.path) !== desired.content.sha256)
}

/** Whether the host has all programs of the inventory's release, unchanged since etcd-deploy has verified them. */
export function hasVerifiedBinaries(cluster: Cluster, on: ReachedHost): boolean {
  const { etcd, etcdctl, etcdutl } = layoutOf(cluster)
  const paths = [etcd, etcdctl, ...(atLeast(cluster.version, '3.6') ? [etcdutl] : [])]
  return pushedVersion(cluster, on) === cluster.version && paths.every((path) => isAsPushed(cluster, on, path))
}

export function nameOf({ path }: Pick<DesiredFile, 'path'>): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

/** Predicts the observed state of the binaries after the push. */
export function pushed(cluster: Cluster, desiredFiles: readonly DesiredFile[]): [string, ObservedFile][] {
  const lines = desiredFiles.map(
    (desired) => `${desired.content.sha256} ${onceInstalled(desired).size} 0 ${desired.path}\n`,
  )
  const text = `${managedHeader(cluster)}\n# etcd ${cluster.version}\n${lines.join('')}`
  const rights = { mode: 0o644, owner: 'root', group: 'root' }
  const sums = textFile(layoutOf(cluster).binarySums, text, rights)
  return [...desiredFiles, sums].map((desired) => [desired.path, onceInstalled(desired)])
}

const installBinaries = shellFile(import.meta.url, './install-binaries.sh')
