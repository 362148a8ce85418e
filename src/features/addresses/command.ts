import { DeployError, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import type { Cluster, Endpoints, Node } from '#inventory/model.ts'
import { onlyEndpoints, sameEndpoints, type Move } from '#inventory/move.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hasQuorum } from '#observe/members.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { socketsProbe } from '#observe/probe/host.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { abortLine } from '#preflight/unfinished.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { beginOperation } from '#session/operation/record.ts'
import { movesRecorded, sshTargetsOfMoves } from '#session/operation/recorded-places.ts'
import { runOperation, type BeforeRun, type OperationPlan } from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { movesOf, requestedMovesOf } from './arguments.ts'
import { changeBackLine, turnedRound } from './change-line.ts'
import { unconfirmedMoves } from './claimed-moves.ts'
import { hasOldAddressesAgain, takeMovesBack } from './edit-inventory.ts'
import { operationName } from './operation-name.ts'
import { newAddressPlan, resumedAddressPlan, type ChangeIpOptions } from './plan.ts'
import { runEarlyChecks } from './preflight.ts'
import { recoveryProbe } from './probe.ts'
import { restoresQuorum } from './recorded.ts'
import { resumeMoves, requestedMovesOnResume } from './resume.ts'

/**
 * Runs `change-ip`, which changes addresses, ports or DNS names of members. Reads their current ones from the hosts and
 * from etcd. The moves (the old and new endpoints of each member) are saved in an operation record, on the controller
 * and on the hosts, so that an interrupted run can resume.
 */
export function changeIp(options: ChangeIpOptions): Promise<ExitCode> {
  // Also connect to the new addresses, as a host may have lost its old one.
  const reachAlso = async ({ cluster, state }: LocalCluster) => {
    const recorded = await state.record.read()
    const moves =
      recorded?.name === operationName
        ? movesRecorded(recorded)
        : movesOf(
            cluster,
            requestedMovesOf(options, cluster, (node) => [node]),
            onlyEndpoints,
          )
    return sshTargetsOfMoves(cluster, moves)
  }
  const work = (session: Session): Promise<ExitCode> =>
    runOperation(session, options, {
      name: operationName,
      // If only the hosts have the record, it may be forged, so the command line or the inventory must confirm its
      // moves.
      confirmClaim: async (unverifiedRecord) => {
        const moves = movesRecorded(unverifiedRecord)
        const commandLine = {
          wishes: requestedMovesOnResume(options, session.cluster, moves),
          cancels: options.abort === true,
        }
        const finish = suggest`change-ip`
        // With `--keep-old`, the run pauses until `--continue`. The hosts' claim that it has reached this pause needs
        // no proof: even if it is false, `--continue` only closes the old endpoints, which the user has asked for.
        const printedPauses = unverifiedRecord.claimedPause === undefined ? [] : [unverifiedRecord.claimedPause]
        // Return the moves that are not confirmed. If there are none, return the fields of the record that this run has
        // rebuilt: the command that resumes it, and the pauses whose instructions were printed.
        return (await unconfirmedMoves(session, moves, commandLine)) ?? { finish, told: printedPauses }
      },
      // For `--abort`. The probe reads whether hosts redirect the old addresses already.
      cancellation: {
        probes: [recoveryProbe],
        // No member has moved yet, so only the inventory needs the old addresses again.
        undo: (record) => takeMovesBack(session, movesRecorded(record)),
      },
      observe: () => observeHosts(session, [() => socketsProbe]),
      decide: (beforeRun) => decide(session, options, beforeRun),
    })
  return withSession({ command: operationName, reachAlso }, options, work)
}

/** Plans the resumed or the new change. Returns undefined if there is nothing to change. */
async function decide(
  session: Session,
  options: ChangeIpOptions,
  beforeRun: BeforeRun,
): Promise<OperationPlan | undefined> {
  const { cluster, emit } = session
  const { observed, resumedRecord, suspended } = beforeRun
  if (resumedRecord !== undefined)
    return resumedAddressPlan(session, options, beforeRun, await recordToContinue(session, options, resumedRecord))
  const moves = askedMoves(options, cluster, observed)
  if (moves.length > 0) {
    const finish = suggest`change-ip`
    return newAddressPlan(
      session,
      options,
      beforeRun,
      beginOperation({ name: operationName, args: { moves }, finish }, suspended),
    )
  }
  // Nothing moves. Still run the checks, so that a broken cluster is not reported as fine.
  const memberSession = withoutNewNodes(session, observed)
  await runEarlyChecks(memberSession, moves, beforeRun, hostsOf(memberSession.cluster, observed))
  refuse(session, checkQuorum(memberSession.cluster, observed))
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
async function recordToContinue(
  session: Session,
  options: ChangeIpOptions,
  recorded: OperationRecord,
): Promise<OperationRecord> {
  const { cluster } = session
  const moves = movesRecorded(recorded)
  const requested = requestedMovesOnResume(options, cluster, moves)
  const hasArguments = requested.length > 0 || options.node !== undefined || options.map !== undefined
  if (hasArguments || !(await hasOldAddressesAgain(session, moves))) return resumeMoves(recorded, requested)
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
  const currentEndpoints = (node: Node) => endpointsOnHost(cluster, node, observed)
  const requested = requestedMovesOf(options, cluster, (node) => [node, currentEndpoints(node)])
  if (requested.length > 0 || options.map !== undefined) {
    const moves = movesOf(cluster, requested, currentEndpoints)
    // No move and no quorum suggests that the hosts' settings were edited by hand: they have the new address, but etcd
    // still has the old one. Then take the old addresses from the inventory (`onlyEndpoints`) instead of the hosts.
    return moves.length > 0 || hasQuorum(cluster, observed) ? moves : movesOf(cluster, requested, onlyEndpoints)
  }
  return movesInInventory(cluster, observed)
}

/** The moves from the endpoints that the hosts' settings have to those of the inventory. */
export function movesInInventory(cluster: Cluster, observed: ObservedState): Move[] {
  return cluster.nodes
    .map((node) => ({ node: node.name, from: endpointsOnHost(cluster, node, observed), to: onlyEndpoints(node) }))
    .filter(({ from, to }) => !sameEndpoints(from, to))
}

function endpointsOnHost(cluster: Cluster, node: Node, observed: ObservedState): Endpoints {
  const hostState = reached(observed, node.name)
  return (hostState && endpointsOn(cluster, hostState)) ?? onlyEndpoints(node)
}

/**
 * Reports a missing quorum if there is nothing to change. If the inventory and the hosts' settings were both edited by
 * hand, they agree, but etcd still has the old addresses.
 */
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
