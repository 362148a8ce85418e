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
import { releaseOf } from './upgrade-path.ts'
import { hasV2Content, stopAtV2Content } from './v2-keys.ts'

/**
 * The stage is reached once every member has a snapshot of its log at raft index `past` or later. Members that already
 * run the next release need none.
 */
export function snapshotStage(past: bigint, steps: readonly EtcdStep[]): EtcdStage {
  return {
    name: 'every member has a new snapshot of its log',
    steps: [stopAtV2Content(past), ...steps],
    waitUntilReached: true,
    desired: withRunningSettings,
    reached: ({ cluster }, observed) =>
      reachedHosts(observed).every(
        ([, on]) => runsNext(cluster, on) || !(isBehind(on, past) || hasV2Content(cluster, on)),
      ),
  }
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
export function snapshotOften(past: bigint): EtcdStep {
  return restartStep({
    name: 'snapshots of the log',
    replaces: (member, on) => [envWithFrequentSnapshots(member, on)],
    reasonFor: (_, on) =>
      on.process === undefined || on.process.environment[variable] === frequentCount || !isBehind(on, past)
        ? undefined
        : 'its log may have entries that the next release cannot read, so it must take a snapshot',
    alter: (change) => ({
      ...change,
      predict: (before) =>
        withHost(change.predict(before), change.host, ({ process }) => ({
          process: process && { ...process, environment: { ...process.environment, [variable]: frequentCount } },
        })),
    }),
  })
}

/**
 * Grants leases, which add log entries without changing keys and expire by themselves. Each member without a new
 * snapshot gets its own change, but the leases of the first one usually suffice for all.
 */
export function writeEntries(past: bigint): EtcdStep {
  return {
    name: 'entries',
    barrier: true,
    next: ({ cluster }, observed) =>
      cluster.nodes.flatMap((node) => {
        const on = reached(observed, node.name)
        if (on === undefined || !isHealthy(on) || !isBehind(on, past)) return []
        return [
          hostChange(node.name, {
            what: 'grant unused leases',
            why: 'members take a snapshot of their log after a number of entries',
            script: {
              text: grantLeases,
              args: [...memberAccess(cluster, node), clusterOn(cluster, node).paths.data, String(past)],
            },
            timeoutMs: 120_000,
            after: ({ upgrade }) => ({ upgrade: upgrade && { ...upgrade, snapshotIndex: past } }),
          }),
        ]
      }),
  }
}

const variable = 'ETCD_SNAPSHOT_COUNT'
/**
 * The number is not lower because each snapshot syncs the disk, and busy members keep this setting until their second
 * restart. grant-leases.sh grants twice as many leases.
 */
const frequentCount = '100'

/**
 * Whether the member runs the target's minor version, and so needs no raft snapshot (3.8 writes no `.snap` files). Any
 * patch release counts, because the user may change the target during the upgrade.
 */
function runsNext(cluster: Cluster, on: ReachedHost): boolean {
  const release = releaseOf(cluster, on)
  return release !== undefined && sameSeries(release, cluster.version)
}

function isBehind({ upgrade }: ReachedHost, past: bigint): boolean {
  return (upgrade?.snapshotIndex ?? 0n) < past
}

/**
 * Appends the setting to the host's current file, in which the last line wins. The desired file is not used, because
 * the inventory may have settings for the next release.
 */
function envWithFrequentSnapshots({ env }: DesiredMember, on: ReachedHost): DesiredFile {
  const { path, mode, owner, group } = env
  return textFile(path, `${on.files.get(path)?.text ?? ''}${variable}=${frequentCount}\n`, { mode, owner, group })
}

const grantLeases = shellFile(import.meta.url, './grant-leases.sh')
