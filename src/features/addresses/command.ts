import { DeployError, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import type { Cluster } from '#inventory/model.ts'
import { endpoints, sameEndpoints, type Move } from '#inventory/move.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hasQuorum } from '#observe/members.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { socketsProbe } from '#observe/probe/host.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { abortLine } from '#preflight/unfinished.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { beginOperation } from '#session/operation/record.ts'
import { movesRecorded, reachedAt } from '#session/operation/recorded-places.ts'
import { runOperation, type BeforeRun, type Plan } from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { movesOf, wishesOf } from './arguments.ts'
import { changeBackLine, turnedRound } from './change-line.ts'
import { unconfirmedMoves } from './claimed-moves.ts'
import { isTakenBack, takeMovesBack } from './edit-inventory.ts'
import { operationName } from './operation-name.ts'
import { newPlan, resumedPlan, type ChangeIpOptions } from './plan.ts'
import { refuseEarlyFor } from './preflight.ts'
import { recoveryProbe } from './probe.ts'
import { restoresQuorum } from './recorded.ts'
import { resumeMoves, wishesWhileMoving } from './resume.ts'

/** Changes addresses, ports or DNS names of members. Reads their current ones from the hosts and from etcd. */
export function changeIp(options: ChangeIpOptions): Promise<ExitCode> {
  const reachAlso = async ({ cluster, state }: LocalCluster) => {
    const recorded = await state.record.read()
    const moves =
      recorded?.name === operationName
        ? movesRecorded(recorded)
        : movesOf(
            cluster,
            wishesOf(options, cluster, (node) => [node]),
            endpoints,
          )
    return reachedAt(cluster, moves)
  }
  const work = (session: Session): Promise<ExitCode> =>
    runOperation(session, options, {
      name: operationName,
      confirmClaim: async (claim) => {
        const moves = movesRecorded(claim)
        const typed = { wishes: wishesWhileMoving(options, session.cluster, moves), cancels: options.abort === true }
        const finish = suggest`change-ip`
        // A false claim of this pause only lets `--continue` do what it says.
        const told = claim.claimedPause === undefined ? [] : [claim.claimedPause]
        return (await unconfirmedMoves(session, moves, typed)) ?? { finish, told }
      },
      cancellation: {
        probes: [recoveryProbe],
        // No member has moved yet, so only the inventory needs the old addresses again.
        undo: (record) => takeMovesBack(session, movesRecorded(record)),
      },
      observe: () => observeHosts(session, [() => socketsProbe]),
      decide: (found) => decide(session, options, found),
    })
  return withSession({ command: operationName, reachAlso }, options, work)
}

async function decide(session: Session, options: ChangeIpOptions, found: BeforeRun): Promise<Plan | undefined> {
  const { cluster, emit } = session
  const { observed, own, suspended } = found
  if (own !== undefined) return resumedPlan(session, options, found, await resumed(session, options, own))
  const moves = askedMoves(options, cluster, observed)
  if (moves.length > 0) {
    const finish = suggest`change-ip`
    return newPlan(session, options, found, beginOperation({ name: operationName, args: { moves }, finish }, suspended))
  }
  const members = withoutNewNodes(session, observed)
  await refuseEarlyFor(members, moves, found, hostsOf(members.cluster, observed))
  refuse(session, checkQuorum(members.cluster, observed))
  emit({
    type: 'note',
    message: 'nothing to change: every member already has its address, and no change-ip is unfinished',
  })
  return undefined
}

/**
 * Resumes or reverses the recorded change. Refuses if there are no arguments and the inventory has the old addresses,
 * because the user may then mean either.
 */
async function resumed(
  session: Session,
  options: ChangeIpOptions,
  recorded: OperationRecord,
): Promise<OperationRecord> {
  const { cluster } = session
  const moves = movesRecorded(recorded)
  const wishes = wishesWhileMoving(options, cluster, moves)
  const isAsked = wishes.length > 0 || options.node !== undefined || options.map !== undefined
  if (isAsked || !(await isTakenBack(session, moves))) return resumeMoves(recorded, wishes)
  throw refusedError({
    message: `change-ip is unfinished, but ${cluster.file} has the old addresses again`,
    tried: 'compare the operation record with the inventory',
    next: [
      // The suggested command names only one member, because that sets the direction for all recorded moves.
      `to resume it: ${changeBackLine(moves.slice(0, 1).map(turnedRound))}`,
      `to cancel it, if no member has moved yet: ${abortLine(recorded)}`,
      ...(restoresQuorum(recorded) ? [] : [`to move members back: ${changeBackLine(moves)}`]),
    ],
  })
}

/** Computes the moves from the arguments; without any, from the differences between the inventory and the hosts. */
function askedMoves(options: ChangeIpOptions, cluster: Cluster, observed: ObservedState): Move[] {
  const currentEndpoints = (node: Cluster['nodes'][number]) => {
    const on = reached(observed, node.name)
    return (on && endpointsOn(cluster, on)) ?? endpoints(node)
  }
  const wishes = wishesOf(options, cluster, (node) => [node, currentEndpoints(node)])
  if (wishes.length > 0 || options.map !== undefined) {
    const moves = movesOf(cluster, wishes, currentEndpoints)
    // Settings on the hosts that were edited by hand already have the new address, but etcd still has the old one.
    return moves.length > 0 || hasQuorum(cluster, observed) ? moves : movesOf(cluster, wishes, endpoints)
  }
  return cluster.nodes
    .map((node) => ({ node: node.name, from: currentEndpoints(node), to: endpoints(node) }))
    .filter(({ from, to }) => !sameEndpoints(from, to))
}

/** If the inventory and the settings were both edited by hand, they agree, but etcd still has the old addresses. */
function checkQuorum(cluster: Cluster, observed: ObservedState): Problem[] {
  if (hasQuorum(cluster, observed)) return []
  return [
    {
      error: new DeployError({
        message: 'all members are configured with the addresses of the inventory, but the cluster has no quorum',
        tried: 'compare the inventory with the settings on the hosts',
        next: [
          `if members are only stopped: ${suggest`start`}`,
          `if both were edited by hand: restore the old addresses in the inventory, then ${suggest`change-ip --map OLD=NEW,…`}`,
        ],
      }),
    },
  ]
}
