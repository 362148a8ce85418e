import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { isAtQuota } from '#etcd/quota.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { quotaNow, wouldRaiseAlarm } from '#observe/data/stored-database.ts'
import { hasQuorum, isHealthy, memberList } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { newNodes } from '#observe/new-nodes.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { linkAdvice } from '#preflight/link-advice.ts'
import { notAMember } from '#preflight/members/membership.ts'
import { missingUnits } from '#preflight/missing-unit.ts'
import { checkStartQuorum } from '#preflight/quorum/start.ts'
import { operationNodes } from '#preflight/typed-operation.ts'
import { unreachable } from '#session/connect.ts'
import { besideOperation } from '#session/operation/beside.ts'
import { recordedMovingHosts } from '#session/operation/record.ts'
import { waysOutNow } from '#session/operation/ways-out.ts'
import type { ChangeOptions } from '#session/options.ts'
import { warnOfAlarms } from '#session/print-cluster.ts'
import { withSession, type Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'

/** Starts all stopped members at once with their current files, or with `--on` only some of them. */
export function start(options: ChangeOptions): Promise<ExitCode> {
  const work = async (listed: Session): Promise<ExitCode> => {
    // Members that another tool runs count for the quorum.
    const { observed, cluster: withFound } = await observeMembers(listed)
    const whole = { ...listed, cluster: withFound }
    const { unfinished, change } = await besideOperation(whole, { command: 'start', on: whole.on }, observed)
    const ofOperation = operationNodes(unfinished)
    const session = withoutNewNodes(whole, observed, [...ofOperation, ...(whole.on ?? [])])
    const { cluster, emit, connections } = session
    const names = cluster.nodes.flatMap(({ name, found }) =>
      found !== undefined || (ofOperation.includes(name) && session.on?.has(name) !== true) ? [] : name,
    )
    const { targets, notInstalled } = startTargets(names, session.on, observed)
    if (targets.size === 0) refuse(session, notStartable(session, notInstalled, observed))
    refuse(session, checkStartQuorum(await withoutUnrecorded(session, observed), observed, targets))
    const awaited = await withoutCutOff(session, targets, observed)
    const { default: playbook } = await import('../../../playbooks/start.ts')
    const { observed: after } = await runStages({ ...session, on: awaited }, playbook.stages, options, {
      ...change,
      scope: presentFiles,
      withoutUnreachable: true,
    })
    const absent = unreachable(connections).filter((name) => targets.has(name))
    const notServing = [...targets].filter((name) => !absent.includes(name) && !isHealthy(reached(after, name)))
    for (const host of notServing.filter((name) => !awaited.has(name)))
      emit({
        type: 'warning',
        code: 'peers-unreachable',
        host,
        message: 'the member runs, but does not serve, as it does not reach all of its peers',
        next: [linkAdvice()],
      })
    const unhealthy = notServing.find((name) => awaited.has(name))
    if (unhealthy !== undefined)
      throw new DeployError({
        message: `${unhealthy} runs, but is not healthy`,
        host: unhealthy,
        next: [`see the cause with: ${suggest`status`}`, `then restart it: ${suggest`restart --on ${unhealthy}`}`],
      })
    failIfFull(cluster, observed, after)
    if (hasQuorum(cluster, observed)) failOnNewAlarm(observed, after)
    warnOfAlarms(session, after)
    if (session.changed.size === 0) emit({ type: 'note', message: `${[...targets].join(', ')}: already healthy` })
    const [own] = ofOperation
    if (unfinished !== undefined && own !== undefined && reached(after, own)?.process === undefined)
      emit({
        type: 'warning',
        host: own,
        message: `this member was not started, as ${unfinished.name} is unfinished`,
        next: await waysOutNow(whole, unfinished, after),
      })
    // A stopped cluster has no member list, so only now are its new nodes known.
    refuse(session, notStartable(session, notInstalled, after))
    if (absent.length === 0) return exitCode.done
    throw new DeployError({
      message: `could not reach ${absent.join(', ')}; the other members are healthy`,
      next: `once they answer, run ${suggest`start`} again`,
    })
  }
  return withSession({ command: 'start', reachAlso: recordedMovingHosts }, options, work)
}

/** A member that runs, but cannot reach a peer, may never become healthy. Beside a stopped one, it is not waited for. */
async function withoutCutOff(
  session: Session,
  targets: ReadonlySet<NodeName>,
  observed: ObservedState,
): Promise<ReadonlySet<NodeName>> {
  const hosts = reachedHosts(observed).filter(([name, on]) => targets.has(name) && !isHealthy(on))
  const waiting = hosts.filter(([, on]) => on.unit.active === 'active').map(([name]) => name)
  if (waiting.length === 0 || waiting.length === hosts.length) return targets
  const linked = await withPeerPorts(session, observed)
  const missesPeer = (name: NodeName): boolean =>
    [...(reached(linked, name)?.peerPorts?.values() ?? [])].some((port) => port !== 'open' && port !== 'refused')
  return new Set([...targets].filter((name) => !waiting.includes(name) || !missesPeer(name)))
}

/** A new node is no failure, unless `--on` names it. */
function notStartable({ cluster, on }: Session, names: readonly NodeName[], observed: ObservedState): Problem[] {
  const toAdd = newNodes(cluster, observed).flatMap(({ name }) => (names.includes(name) ? name : []))
  return [
    ...toAdd
      .flatMap((name) => notAMember(cluster, name, observed))
      .map((problem) => ({ ...problem, ...(on === undefined && { warning: true as const }) })),
    ...missingUnits(cluster, observed, new Set(names.filter((name) => !toAdd.includes(name)))),
  ]
}

/** Without a member list, every node counts as a voter. This leaves out hosts without etcd that `pki/` does not list. */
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
  on: ReadonlySet<NodeName> | undefined,
  observed: ObservedState,
): { targets: ReadonlySet<NodeName>; notInstalled: readonly NodeName[] } {
  const asked = names.filter((name) => on?.has(name) !== false)
  const notInstalled = asked.filter((name) => reached(observed, name)?.unit.loaded === false)
  // Without etcd on any host, there is probably no cluster yet, which the run reports
  if (on === undefined && notInstalled.length === asked.length) return { targets: new Set(asked), notInstalled: [] }
  return { targets: new Set(asked.filter((name) => !notInstalled.includes(name))), notInstalled }
}

/**
 * Throws if a started member's database is at the quota. A member that has missed the last `space --reclaim` is started
 * regardless if the quorum needs it.
 */
export function failIfFull(cluster: Cluster, before: ObservedState, after: ObservedState): void {
  const full = reachedHosts(after).flatMap(([name, on]) => {
    const isFull = isAtQuota(on.etcd?.status?.dbSizeBytes ?? 0, quotaNow(cluster, on) ?? Infinity)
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
