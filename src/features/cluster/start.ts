import { DeployError, exitCode, warningOf, withFacts, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { isAtQuota } from '#etcd/quota.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { currentQuota, wouldRaiseAlarm } from '#observe/data/stored-database.ts'
import { holdsIn, MemberHeld, withoutHeld } from '#observe/holds.ts'
import { hasQuorum, isHealthy, memberList } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { newNodes } from '#observe/new-nodes.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { linkAdvice } from '#preflight/link-advice.ts'
import { unreachableHostAdvice } from '#preflight/lost-host.ts'
import { notAMember } from '#preflight/members/membership.ts'
import { missingUnits } from '#preflight/missing-unit.ts'
import { checkStartQuorum } from '#preflight/quorum/start.ts'
import { startAdvice } from '#preflight/start-advice.ts'
import { operationNodes } from '#preflight/typed-operation.ts'
import { unreachableNames } from '#session/connect.ts'
import { changingHolds } from '#session/holds.ts'
import { besideOperation } from '#session/operation/beside.ts'
import { recordedMovingHosts } from '#session/operation/record.ts'
import { readCommandsToEnd } from '#session/operation/ways-out.ts'
import type { ChangeOptions } from '#session/options.ts'
import { warnOfAlarms } from '#session/print-cluster.ts'
import { withSession, type Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { copyHolds } from '#steps/holds.ts'

/**
 * Starts all stopped members at once with their current files, or with `--on` only some of them. A held member starts
 * only if `--on` names it, and first gets the files that it has missed.
 */
export function startCluster(options: ChangeOptions): Promise<ExitCode> {
  const work = async (opened: Session): Promise<ExitCode> => {
    // The cluster may have members that another tool runs. Add them, as they count for the quorum.
    const { observed, cluster: withUnmanaged } = await observeMembers(opened)
    const fullSession = { ...opened, cluster: withUnmanaged }
    // An operation, such as `member replace`, may be unfinished. `change` lets the checks accept what it has left.
    const { unfinished, change } = await besideOperation(
      fullSession,
      { command: 'start', on: fullSession.on },
      observed,
    )
    const nodesOfOperation = operationNodes(unfinished)
    // Nodes of the inventory that are no members yet must not block the start. Drop them, unless the operation or
    // `--on` names them.
    const session = withoutNewNodes(fullSession, observed, [...nodesOfOperation, ...(fullSession.on ?? [])])
    const { cluster, emit, connections } = session
    const holds = holdsIn(cluster, observed)
    // Skip members that another tool runs (`found`). Skip held ones and the operation's nodes unless `--on` names them.
    const onlyByName = [...holds.keys(), ...nodesOfOperation]
    const candidates = cluster.nodes.flatMap(({ name, found }) =>
      found !== undefined || (onlyByName.includes(name) && session.on?.has(name) !== true) ? [] : name,
    )
    const { targets, notInstalled } = startTargets(candidates, session.on, observed)
    if (targets.size === 0) refuse(session, notStartable(session, notInstalled, observed))
    // A held host that does not answer may be lost after all, which `status` does not consider.
    const ifLost = unreachableNames(connections)
      .filter((name) => holds.has(name) && targets.has(name))
      .flatMap((name) => unreachableHostAdvice(cluster, name, observed))
    const tooFew = checkStartQuorum(await withoutUnrecorded(session, observed), observed, targets)
    const withAdvice = ({ error }: Problem): Problem => ({
      error: withFacts(error, { next: adviceWithHolds(cluster, observed, targets, ifLost) }),
    })
    refuse(session, holds.size === 0 ? tooFew : tooFew.map(withAdvice))
    const awaited = await membersToAwait(session, targets, observed)
    const { default: playbook } = await import('../../../playbooks/start.ts')
    const released = [...awaited].filter((name) => holds.has(name) && reached(observed, name) !== undefined)
    const run = async () => {
      if (released.length > 0)
        await (await import('./catch-up-held.ts')).catchUpHeld(session, options, { names: released, observed, change })
      return runStages({ ...session, on: awaited }, playbook.stages, options, {
        ...change,
        // Start the members with the files that they have, and only warn of unreachable hosts.
        scope: { ...presentFiles, checks: [...presentFiles.checks, 'held members'] },
        withoutUnreachable: true,
      })
    }
    // An interrupted run may have ended a hold without telling the other hosts.
    const changesHolds = released.length > 0 || copyHolds(cluster, withoutHeld(cluster, observed)).length > 0
    const { observed: after } = await (changesHolds ? changingHolds(session, run) : run())
    if (session.on === undefined)
      for (const [name, hold] of holds) emit({ type: 'warning', ...warningOf(new MemberHeld(name, hold)) })
    const unreachable = unreachableNames(connections).filter((name) => targets.has(name))
    const notServing = [...targets].filter((name) => !unreachable.includes(name) && !isHealthy(reached(after, name)))
    for (const host of notServing.filter((name) => !awaited.has(name)))
      emit({
        type: 'warning',
        code: 'peers-unreachable',
        host,
        message: 'the member runs, but does not serve, as it does not reach all of its peers',
        next: [linkAdvice()],
      })
    const failedMember = notServing.find((name) => awaited.has(name))
    if (failedMember !== undefined)
      throw new DeployError({
        message: `${failedMember} runs, but is not healthy`,
        host: failedMember,
        next: [`see the cause with: ${suggest`status`}`, `then restart it: ${suggest`restart --on ${failedMember}`}`],
      })
    failIfFull(cluster, observed, after)
    // Without a quorum before the start, an alarm that seems new may just have been unreadable.
    if (hasQuorum(cluster, observed)) failOnNewAlarm(observed, after)
    warnOfAlarms(session, after)
    if (session.changed.size === 0 && unreachable.length < targets.size)
      emit({ type: 'note', message: `${[...targets].join(', ')}: already healthy` })
    const [operationHost] = nodesOfOperation
    if (unfinished !== undefined && operationHost !== undefined && reached(after, operationHost)?.process === undefined)
      emit({
        type: 'warning',
        host: operationHost,
        message: `this member was not started, as ${unfinished.name} is unfinished`,
        next: await readCommandsToEnd(fullSession, unfinished, after),
      })
    // A stopped cluster has no member list, so nodes that are no members yet can only be reported after the start.
    refuse(session, notStartable(session, notInstalled, after))
    if (unreachable.length === 0) return exitCode.done
    throw new DeployError({
      message: `could not reach ${unreachable.join(', ')}; the other members are healthy`,
      next: [
        `once they answer, run ${unreachable.some((name) => holds.has(name)) ? 'the same command' : suggest`start`} again`,
        ...ifLost,
      ],
    })
  }
  // After an unfinished `change-ip`, a host may have its old or its new address, so `reachAlso` supplies both.
  return withSession({ command: 'start', reachAlso: recordedMovingHosts }, options, work)
}

/** The ways to a quorum if held members are missing for it. */
function adviceWithHolds(
  cluster: Cluster,
  observed: ObservedState,
  targets: ReadonlySet<NodeName>,
  ifLost: readonly string[],
): string[] {
  const { names, line } = startAdvice(cluster, observed)
  const unreached = cluster.nodes.map(({ name }) => name).filter((name) => reached(observed, name) === undefined)
  return [
    ...(unreached.length === 0 ? [] : [`switch on or repair the hosts of ${unreached.join(', ')}`]),
    ...(names.every((name) => targets.has(name))
      ? []
      : [`start more members together, which ends their holds: ${line}`]),
    ...new Set(ifLost),
  ]
}

/**
 * Returns the members to wait for. If the run starts a stopped member, it does not wait for one that already runs but
 * cannot reach a peer, as that one may never become healthy.
 */
async function membersToAwait(
  session: Session,
  targets: ReadonlySet<NodeName>,
  observed: ObservedState,
): Promise<ReadonlySet<NodeName>> {
  const unhealthy = reachedHosts(observed).filter(([name, hostState]) => targets.has(name) && !isHealthy(hostState))
  const runningUnhealthy = unhealthy.filter(([, hostState]) => hostState.unit.active === 'active').map(([name]) => name)
  if (runningUnhealthy.length === 0 || runningUnhealthy.length === unhealthy.length) return targets
  const withPortTests = await withPeerPorts(session, observed)
  // A refused connection only means that the peer is stopped, which this run may fix.
  const missesPeer = (name: NodeName): boolean =>
    [...(reached(withPortTests, name)?.peerPorts?.values() ?? [])].some((port) => port !== 'open' && port !== 'refused')
  return new Set([...targets].filter((name) => !runningUnhealthy.includes(name) || !missesPeer(name)))
}

/**
 * Explains why nodes without etcd cannot be started. A node that is no member yet is only a warning, except with
 * `--on`.
 */
function notStartable({ cluster, on }: Session, names: readonly NodeName[], observed: ObservedState): Problem[] {
  const toAdd = newNodes(cluster, observed).flatMap(({ name }) => (names.includes(name) ? name : []))
  return [
    ...toAdd
      .flatMap((name) => notAMember(cluster, name, observed))
      .map((problem) => ({ ...problem, ...(on === undefined && { warning: true as const }) })),
    ...missingUnits(cluster, observed, new Set(names.filter((name) => !toAdd.includes(name)))),
  ]
}

/**
 * Leaves out the nodes that have no etcd installed and are no members according to `pki/`. Without etcd's member list,
 * they would count as voters.
 */
async function withoutUnrecorded({ cluster, state }: Session, observed: ObservedState): Promise<Cluster> {
  if (memberList(observed) !== undefined) return cluster
  const recorded = (await state.openPki().catch(() => undefined))?.records.formed?.members ?? cluster.nodes
  const nodes = cluster.nodes.filter(
    ({ name, found }) =>
      found !== undefined ||
      reached(observed, name)?.unit.loaded !== false ||
      recorded.some((each) => each.name === name),
  )
  return { ...cluster, nodes }
}

/** The members to start, and those for which `up` must first install etcd again, because `start` writes no files. */
export function startTargets(
  names: readonly NodeName[],
  selectedNodes: ReadonlySet<NodeName> | undefined,
  observed: ObservedState,
): { targets: ReadonlySet<NodeName>; notInstalled: readonly NodeName[] } {
  const asked = names.filter((name) => selectedNodes?.has(name) !== false)
  const notInstalled = asked.filter((name) => reached(observed, name)?.unit.loaded === false)
  // If no host has etcd, there is probably no cluster yet. Keep all targets, so that the run reports that.
  if (selectedNodes === undefined && notInstalled.length === asked.length)
    return { targets: new Set(asked), notInstalled: [] }
  return { targets: new Set(asked.filter((name) => !notInstalled.includes(name))), notInstalled }
}

/**
 * Throws if a started member's database is at the quota, where it stops all writes. That can happen to a member that
 * was down during the last `space --reclaim`: if the quorum needs it, it is started all the same.
 */
export function failIfFull(cluster: Cluster, before: ObservedState, after: ObservedState): void {
  const full = reachedHosts(after).flatMap(([name, hostState]) => {
    const isFull = isAtQuota(hostState.etcd?.status?.dbSizeBytes ?? 0, currentQuota(cluster, hostState) ?? Infinity)
    return isFull && wouldRaiseAlarm(cluster, name, before) ? [name] : []
  })
  if (full.length === 0) return
  throw new DeployError({
    host: full.join(', '),
    message: 'the member runs, but its database is at the quota, so it stops the writes of the whole cluster',
    tried: 'compare the size with the quota after the start',
    next: suggest`space --reclaim`,
  })
}

function failOnNewAlarm(before: ObservedState, after: ObservedState): void {
  const [alarm] = activeAlarms(after)
  if (alarm === undefined || activeAlarms(before).length > 0) return
  throw new DeployError({
    message: `the members run, but etcd has raised the alarm ${alarm.kind}, so the cluster rejects writes`,
    tried: 'read the alarms after the start',
    next: alarm.kind === 'NOSPACE' ? suggest`space --reclaim` : `see the steps to clear it with: ${suggest`status`}`,
  })
}
