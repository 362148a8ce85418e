import { describeDifferences, runsAsDesired } from '#desired/compare-process.ts'
import type { DesiredMember, DesiredState, EtcdChange, EtcdStep } from '#desired/state.ts'
import { idsOfNewCluster } from '#etcd/member-ids.ts'
import type { Script } from '#host/host.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { databaseFile } from '#observe/data/stored-database.ts'
import { hasQuorum, isHealthy, memberArguments, voters } from '#observe/members.ts'
import { certificateAddressPattern, peersToReach } from '#observe/network/peer-connections.ts'
import {
  reached,
  reachedHosts,
  withHost,
  type ObservedEtcd,
  type ReachedHost,
  type ObservedState,
} from '#observe/state.ts'
import { pushAsItStarts } from './binaries.ts'
import { insteadOfStart } from './catch-up.ts'
import { startDependents } from './dependents.ts'
import { changeDataOwner } from './directories.ts'
import { bootstrapMarkerFiles, withBootstrapMarker } from './formed-marker.ts'
import { hostChange } from './host-change.ts'
import {
  archiveEmptyLog,
  restartMember,
  restartStuckMember,
  startAndRemember,
  startMember,
  waitForMember,
} from './scripts/start-and-restart.ts'
import { memberFailure, memberState } from './scripts/startup-failure.ts'
import { bootstrapDelay, turnDelay } from './start-delay.ts'

/**
 * The step that starts all stopped members and waits until they are healthy. They start together, because with
 * `Type=notify`, systemd reports a member as started only when it has a quorum. A member that runs but is unhealthy is
 * waited for, or restarted if waiting cannot help.
 */
export const start: EtcdStep = {
  name: 'start',
  // Begin only after all earlier changes, such as the files that etcd needs, have succeeded on all hosts.
  barrier: true,
  next: (desired, observed) => {
    const restartTogether = mayRestartTogether(desired, observed)
    const dependentStarts = startDependents.next(desired, observed)
    return reachedHosts(observed).flatMap(([host, hostState]) => {
      const member = desired.members.get(host)
      if (member === undefined) return []
      if (isHealthy(hostState)) return dependentStarts.filter((change) => change.host === host)
      // A stopped member first gets the ownership of its data, unless another tool has set it up (`found`). If catching
      // up would take its database over the quota, `insteadOfStart` shrinks that first.
      if (hostState.process === undefined)
        return [
          ...(hostState.found === undefined ? changeDataOwner(desired.cluster, host, hostState) : []),
          ...(insteadOfStart(desired, member.node, observed) ?? startChanges(desired, member, hostState, observed)),
        ]
      // Waiting does not help if the member runs with other settings than desired: it needs a restart.
      if (!runsAsDesired(hostState.process, member)) {
        const why = describeDifferences(hostState.process, member)
        // The empty arguments tell the script that there is no leadership to transfer, and no file to back up.
        const restart = { what: 'restart the member', why, observed, text: restartMember, argsBefore: ['', ''] }
        // Unless the whole cluster is down, leave this to the rolling restart, which checks the quorum first.
        return restartTogether ? [startChange(desired, member, restart)] : []
      }
      // Without quorum, an unhealthy member may only be waiting for the others, so its own restart would not help.
      if ((restartTogether || hasQuorum(desired.cluster, observed)) && isStuck(desired, member, hostState))
        return [restartStuck(desired, member, observed)]
      // `formation` says whether the cluster exists already (`formed`), or this run bootstraps it. In a bootstrap, use
      // the start script: it may have to move an incomplete log away and start the member again.
      const isBootstrapped = desired.formation.kind === 'formed'
      const text = isBootstrapped ? waitForMember : startMember
      const wait = { what: 'wait for the member', why: 'it runs, but is not healthy yet', observed, text }
      return [{ ...startChange(desired, member, wait), waits: true as const }]
    })
  },
}

/**
 * Like `start`, but does not wait for running members, because the next step restarts them one at a time. If all
 * members are down, it restarts them together instead, as a single one would wait for the others. A member whose health
 * is unknown does not count as down: its host may just lack etcdctl.
 */
export const startBeforeRestart: EtcdStep = {
  ...start,
  next: (desired, observed) => {
    const isClusterDown = voters(desired.cluster, observed).every(
      ({ name, health }) => health === 'down' || reached(observed, name) === undefined,
    )
    return start.next(desired, observed).flatMap((change) => {
      if (change.waits !== true) return [change]
      const member = isClusterDown ? desired.members.get(change.host) : undefined
      return member === undefined ? [] : [restartStuck(desired, member, observed)]
    })
  },
}

/**
 * Whether an unhealthy member has run for so long that waiting is useless. The limit is 30 s after the time that its
 * database may have needed to load, or twice the start timeout if it may still be loading.
 */
function isStuck({ cluster, formation }: DesiredState, { node }: DesiredMember, hostState: ReachedHost): boolean {
  const { unit, process, files } = hostState
  const mayBeLoading = unit.active !== 'active' && formation.kind === 'formed'
  const loadingS = (files.get(databaseFile(clusterOn(cluster, node)))?.size ?? 0) / slowestLoadBytesPerS
  return (process?.upS ?? 0) > (mayBeLoading ? (2 * node.timeouts.startMs) / 1000 : 30 + loadingS)
}

const slowestLoadBytesPerS = 5e6

/**
 * Returns true if the cluster is down and only a restart of all members at once can help, because a single restarted
 * member would wait for the others. This is the case in a bootstrap without any healthy member. It is also the case if
 * no member of an existing cluster has reported READY to systemd since its start, for example because all certificates
 * have expired. A short time without a leader does not count.
 */
export function mayRestartTogether(
  { cluster, formation, restartTogether }: DesiredState,
  observed: ObservedState,
): boolean {
  if (restartTogether === true) return true
  if (formation.kind === 'bootstrap') return voters(cluster, observed).every(({ health }) => health === 'down')
  return cluster.nodes.every(({ name }) => {
    const hostState = reached(observed, name)
    return (
      hostState !== undefined &&
      !isHealthy(hostState) &&
      (hostState.process === undefined || hostState.unit.active !== 'active')
    )
  })
}

/**
 * Returns the changes that start a stopped member. After a bootstrap, each host needs a marker file that records it. To
 * save an SSH round trip, the start script writes it, once the member list shows that every member has started. If one
 * does not start in time, the later step `rememberFormed` writes the markers.
 */
function startChanges(
  desired: DesiredState,
  member: DesiredMember,
  hostState: ReachedHost,
  observed: ObservedState,
): EtcdChange[] {
  const { cluster, formation } = desired
  const { name } = member.node
  const about = { what: 'start the member', why: reasonForStart(hostState), observed }
  // `formed` means that the bootstrap is over: for the whole cluster, or according to this host's marker.
  if (formation.kind === 'formed' || hostState.formed !== undefined)
    return [
      startChange(desired, member, { ...about, text: turnDelay(member, observed) + startMember, hasWholeLog: true }),
    ]
  const pushes = pushAsItStarts(desired, name, hostState, bootstrapDelay(cluster, name))
  const urls = cluster.nodes.map((node) => peerUrl(cluster, node))
  const { clusterId, members } = idsOfNewCluster(urls, formation.token)
  const marker = bootstrapMarkerFiles(desired, member, hostState, clusterId)
  // `pushes` begins the start, and uploads etcdutl meanwhile. If there is such a change, it has the delay already.
  const text = pushes.length === 0 ? bootstrapDelay(cluster, name) + startAndRemember : startAndRemember
  const change = startChange(desired, member, { ...about, text, argsAfter: members, files: marker.files })
  const predict: EtcdChange['predict'] = (before) =>
    withHost(change.predict(before), name, (current) => withBootstrapMarker(current, marker))
  return [...pushes, { ...change, predict }]
}

function restartStuck(desired: DesiredState, member: DesiredMember, observed: ObservedState): EtcdChange {
  const { name } = member.node
  return startChange(desired, member, {
    what: 'restart the member',
    why: 'it runs, but does not become healthy by itself',
    observed,
    text: restartStuckMember,
    // With these arguments, the script fails if the restarted member cannot reach its peers. That stops the run before
    // it restarts them too, which would end the connections that they still have to it.
    argsAfter: [peersToReach(observed, name), certificateAddressPattern(desired.cluster, reached(observed, name))],
  })
}

interface Start extends Pick<EtcdChange, 'what' | 'why'>, Pick<Script, 'text' | 'files'> {
  observed: ObservedState
  /** The arguments before and after those of every start. */
  argsBefore?: readonly string[]
  argsAfter?: readonly string[]
  /** False in a bootstrap: an earlier start may have failed before etcd wrote the first entries of its log. */
  hasWholeLog?: boolean
}

function startChange(
  { cluster, formation }: DesiredState,
  { node, environment }: DesiredMember,
  {
    what,
    why,
    observed,
    text,
    argsBefore = [],
    argsAfter = [],
    files,
    hasWholeLog = formation.kind === 'formed',
  }: Start,
): EtcdChange {
  const { paths, service } = clusterOn(cluster, node)
  // With a log that lacks its first entries, a member would never elect a leader. `archiveEmptyLog` moves such a log
  // away.
  const archiveArgs = hasWholeLog ? [] : [paths.data, paths.wal ?? '', service.name]
  return hostChange(node.name, {
    what,
    why,
    script: {
      text: hasWholeLog ? text : archiveEmptyLog + text,
      args: [...archiveArgs, ...argsBefore, ...memberArguments(cluster, node), ...argsAfter],
      ...(files && { files }),
    },
    // Double, because a rollback starts the member a second time.
    timeoutMs: 2 * node.timeouts.startMs + 60_000,
    stateOf: memberState,
    explain: memberFailure(cluster, node, what, hasQuorum(cluster, observed)),
    after: (current) => healthyAfterStart(current, { environment }),
  })
}

/** Predicts the observed state of a member after a successful start. */
export function healthyAfterStart(
  current: ReachedHost,
  { environment }: Pick<DesiredMember, 'environment'>,
): Pick<ReachedHost, 'unit' | 'process' | 'dependents'> & { etcd: ObservedEtcd } {
  const etcdBefore = current.etcd ?? { status: undefined, members: undefined, clusterId: placeholderClusterId }
  return {
    unit: { ...current.unit, loaded: true, active: 'active', sub: 'running' },
    process: { executable: '', upS: 0, environment },
    ...(current.dependents && { dependents: { ...current.dependents, stopped: [] } }),
    etcd: { ...etcdBefore, healthy: true, trouble: '' },
  }
}

/** Replaces the cluster ID in predictions, because etcd creates the ID at bootstrap. */
const placeholderClusterId = 'known once formed'

function reasonForStart({ unit }: ReachedHost): string {
  if (unit.active === 'failed') return unit.result === '' ? 'it failed' : `it failed: ${unit.result}`
  // ExecStartPre of a drop-in may take long
  if (unit.sub === 'start-pre') return 'it is still starting'
  return unit.active === 'activating' ? 'it keeps crashing and restarting' : 'it does not run'
}
