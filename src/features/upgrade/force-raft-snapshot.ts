import { shellFile } from '#base/shell-file.ts'
import { textFile, type DesiredFile } from '#desired/file.ts'
import type { DesiredMember, DesiredState, EtcdStep, EtcdStage } from '#desired/state.ts'
import { sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, reachedHosts, withHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { hostChange } from '#steps/host-change.ts'
import { restartStep } from '#steps/rolling-restart.ts'
import { releaseOf, type UpgradePath } from './upgrade-path.ts'
import { hasV2Content, stopAtV2Content } from './v2-keys.ts'

/**
 * The stage of an upgrade that makes each member take a raft snapshot. The next minor version of etcd may crash on old
 * entries of the raft log, but it does not read entries that a snapshot covers. The stage is reached once every member
 * that still runs the old version has a snapshot at `minIndex` or later, without data of the v2 API.
 */
export function snapshotStage(minIndex: bigint, steps: readonly EtcdStep[]): EtcdStage {
  return {
    name: 'extra restart before the upgrade (raft snapshot)',
    steps: [stopAtV2Content(minIndex), ...steps],
    waitUntilReached: true,
    desired: withRunningSettings,
    reached: ({ cluster }, observed) =>
      reachedHosts(observed).every(
        ([, hostState]) =>
          runsNextRelease(cluster, hostState) ||
          !(needsSnapshot(hostState, minIndex) || hasV2Content(cluster, hostState)),
      ),
  }
}

/** Tells the user of the restarts in that stage, if the upgrade has it. */
export function restartNotes({ to, past }: UpgradePath): string[] {
  return past === undefined
    ? []
    : [`each member restarts twice: first for a snapshot of its log, which etcd ${to} may be unable to read otherwise`]
}

/** Keeps the current settings of running members, because those in the inventory are for the next release. */
export function withRunningSettings(desired: DesiredState, observed: ObservedState): DesiredState {
  const members = [...desired.members].map(([name, member]): [string, DesiredMember] => {
    const environment = reached(observed, name)?.process?.environment
    return [name, environment === undefined ? member : { ...member, environment }]
  })
  return { ...desired, members: new Map(members) }
}

/** Restarts members with a low `snapshot-count`, which etcd reads only at its start. */
export function restartWithFrequentSnapshots(minIndex: bigint): EtcdStep {
  return restartStep({
    name: 'snapshots of the log',
    renumbersFiles: true,
    replaces: (member, hostState) => [envWithFrequentSnapshots(member, hostState)],
    reasonFor: (_, hostState) =>
      hostState.process === undefined ||
      hostState.process.environment[snapshotCountVariable] === frequentCount ||
      !needsSnapshot(hostState, minIndex)
        ? undefined
        : 'its log may have entries that the next release cannot read, so it must take a snapshot',
    // A plan predicts the state after each change. Add the new setting to that, or it would plan the restart again.
    alter: (change) => ({
      ...change,
      predict: (before) =>
        withHost(change.predict(before), change.host, ({ process }) => ({
          process: process && {
            ...process,
            environment: { ...process.environment, [snapshotCountVariable]: frequentCount },
          },
        })),
    }),
  })
}

/**
 * Adds enough log entries to trigger a raft snapshot. It grants leases, which change no keys and expire by themselves.
 * Each member without a new snapshot gets its own change, but the leases of the first one usually suffice for all.
 */
export function writeEntries(minIndex: bigint): EtcdStep {
  return {
    name: 'entries',
    // Start only after all earlier changes, such as the restarts with a low `snapshot-count`, have succeeded.
    barrier: true,
    next: ({ cluster }, observed) =>
      cluster.nodes.flatMap((node) => {
        const hostState = reached(observed, node.name)
        if (hostState === undefined || !isHealthy(hostState) || !needsSnapshot(hostState, minIndex)) return []
        return [
          hostChange(node.name, {
            what: 'grant unused leases',
            why: 'members take a snapshot of their log after a number of entries',
            script: {
              text: grantLeases,
              args: [...memberAccess(cluster, node), clusterOn(cluster, node).paths.data, String(minIndex)],
            },
            timeoutMs: 120_000,
            after: ({ upgrade }) => ({ upgrade: upgrade && { ...upgrade, snapshotIndex: minIndex } }),
          }),
        ]
      }),
  }
}

const snapshotCountVariable = 'ETCD_SNAPSHOT_COUNT'
/**
 * The temporary `snapshot-count`: a snapshot after every 100 entries, so grant-leases.sh grants 200 leases. It is not
 * lower because each snapshot syncs the disk, and a member keeps this setting until the upgrade restarts it again.
 */
const frequentCount = '100'

/**
 * Whether the member runs the target's minor version, and so needs no raft snapshot (3.8 writes no `.snap` files). Any
 * patch release counts, because the user may change the target during the upgrade.
 */
function runsNextRelease(cluster: Cluster, hostState: ReachedHost): boolean {
  const release = releaseOf(cluster, hostState)
  return release !== undefined && sameSeries(release, cluster.version)
}

/** `upgrade.snapshotIndex` is the index of the member's newest raft snapshot, as read from its data directory. */
function needsSnapshot({ upgrade }: ReachedHost, minIndex: bigint): boolean {
  return (upgrade?.snapshotIndex ?? 0n) < minIndex
}

/**
 * Appends the setting to the host's current file, in which the last line wins. The desired file is not used, because
 * the inventory may have settings for the next release.
 */
function envWithFrequentSnapshots({ env }: DesiredMember, hostState: ReachedHost): DesiredFile {
  const { path, mode, owner, group } = env
  return textFile(path, `${hostState.files.get(path)?.text ?? ''}${snapshotCountVariable}=${frequentCount}\n`, {
    mode,
    owner,
    group,
  })
}

const grantLeases = shellFile(import.meta.url, './grant-leases.sh')
