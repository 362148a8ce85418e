import { socketAddressText } from '#base/place-text.ts'
import { suggest } from '#base/suggest.ts'
import { recordPause } from '#engine/located-record.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { endpointsText, type Move } from '#inventory/move.ts'
import { listenSockets } from '#inventory/network/listening.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { holdsIn } from '#observe/holds.ts'
import { hasQuorum } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { checkNoneHeld } from '#preflight/holds.ts'
import { confirmDisruption, watchClients } from '#session/clients/before.ts'
import { needsText } from '#session/clients/text.ts'
import { confirmQuorumImpact, notConfirmed } from '#session/confirm.ts'
import { endHoldsForRepair } from '#session/holds.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import type { BeforeRun, OperationOptions, OperationPlan } from '#session/operation/run.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import { contextOf, type Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import type { AddressArguments } from './arguments.ts'
import { checkMoves } from './check-moves.ts'
import { membersAbleToKeepOld, oldEndpointsDisruption, membersKeepingOld, reportBothEndpoints } from './clients.ts'
import { editMoves, refuseInvalidAddresses } from './edit-inventory.ts'
import { checkKnownHosts } from './known-hosts-after-move.ts'
import { runEarlyChecks, refuseUnissuable } from './preflight.ts'
import { restoresQuorum } from './recorded.ts'
import { checkAddressRecovery, confirmAddressRecovery } from './recovery-checks.ts'
import { clusterWithMoves } from './stages.ts'

export interface ChangeIpOptions extends OperationOptions, AddressArguments {
  keepOld?: true
}

/** One run of `change-ip`. `observed` is the state of the hosts before it; `moves` has the old and new endpoints. */
interface Run {
  /** The session, with only the nodes that are members. */
  members: Session
  options: ChangeIpOptions
  observed: ObservedState
  moves: readonly Move[]
}

/**
 * Plans a new change of the members' addresses. With quorum, the members restart one at a time. Without it, the run is
 * a recovery: all members stop, and start together at their new addresses. `record` lists the moves, and is stored so
 * that an interrupted run can resume.
 */
export function newAddressPlan(
  session: Session,
  options: ChangeIpOptions,
  beforeRun: BeforeRun,
  record: OperationRecord,
): OperationPlan {
  const { observed } = beforeRun
  const run = runOf(session, options, observed, record)
  const { members, moves } = run
  // Without quorum, etcd accepts no new peer URLs.
  const isRecovery = !hasQuorum(clusterWithMoves(members.cluster, moves), observed)
  const updatedRecord = isRecovery ? record : withMembersKeepingOld(run, record)
  const plan = commonPlan(session, run, updatedRecord)
  return {
    ...plan,
    check: () => checkNew(session, run, beforeRun, isRecovery),
    // A secret that cannot be read stops the run, but must not prevent the repair of unhealthy members.
    needs: { ...plan.needs, secrets: areAllHealthy(members.cluster, observed) },
    ask: async () => {
      // The result goes into the record. `copy` is the name under which each member's data is backed up first.
      if (isRecovery) {
        const copy = await confirmAddressRecovery(session, moves)
        if (holdsIn(session.cluster, observed).size > 0)
          await withLocks(session, (locked) => endHoldsForRepair(locked, observed))
        return { copy }
      }
      const names = moves.map(({ node }) => node)
      await confirmQuorumImpact(sessionAfterMoves(run), options, { names, why: 'its address changes' }, observed)
      if (options.node === undefined && options.map === undefined) await confirmMovesFromInventory(session, moves)
      return checkClients(run, updatedRecord, membersAbleToKeepOld(moves, observed).length > 0)
    },
    snapshot: isRecovery ? undefined : { of: members },
  }
}

/**
 * Plans the rest of an interrupted change. `record` is the same as `resumedRecord`, unless this command moves the
 * members back.
 */
export function resumedAddressPlan(
  session: Session,
  options: ChangeIpOptions,
  { observed, resumedRecord, wasClaimed }: BeforeRun,
  record: OperationRecord,
): OperationPlan {
  const run = runOf(session, options, observed, record)
  const isRecovery = restoresQuorum(record)
  const updatedRecord = isRecovery ? record : withMembersKeepingOld(run, record)
  return {
    ...commonPlan(session, run, updatedRecord),
    // The first run has checked these moves, unless this command reverses them.
    check: () => Promise.resolve(resumedRecord === record ? [] : checkMoves(session.cluster, run.moves, observed)),
    ask: async () => {
      if (!isRecovery) await confirmRemainingRestarts(run, updatedRecord)
      // Warn of clients at risk, but do not ask again: `continue` counts as the user's answer.
      if (!isRecovery) await checkClients({ ...run, options: { ...options, continue: true } }, updatedRecord, false)
      // If only the hosts had the record of a recovery (`wasClaimed`), this user has not confirmed it yet.
      else if (wasClaimed === true) await confirmAddressRecovery(session, run.moves)
    },
    snapshot: isRecovery ? undefined : { of: run.members },
  }
}

/**
 * Checks the quorum again for the remaining restarts, because the cluster may have lost a member since the first run.
 * Skips that if a member is unhealthy, as this run may repair it before a restart.
 */
async function confirmRemainingRestarts(run: Run, record: OperationRecord): Promise<void> {
  const { moves, observed, options } = run
  if (!areAllHealthy(sessionAfterMoves(run).cluster, observed)) return
  const listensAtOld = ({ node, from, to }: Move, port: 'peer' | 'client'): boolean => {
    const urls = reached(observed, node)?.process?.environment[`ETCD_LISTEN_${port.toUpperCase()}_URLS`] ?? ''
    const oldSocket = socketAddressText(from[port])
    return (
      oldSocket !== socketAddressText(to[port]) &&
      listenSockets(urls).some((socket) => socketAddressText(socket) === oldSocket)
    )
  }
  const names = moves
    .filter(
      (move) =>
        listensAtOld(move, 'peer') || (listensAtOld(move, 'client') && !membersKeepingOld(record).includes(move.node)),
    )
    .map(({ node }) => node)
  await confirmQuorumImpact(sessionAfterMoves(run), options, { names, why: 'its address changes' }, observed)
}

function runOf(session: Session, options: ChangeIpOptions, observed: ObservedState, record: OperationRecord): Run {
  const moves = movesRecorded(record)
  const names = moves.map(({ node }) => node)
  return { members: withoutNewNodes(session, observed, names), options, observed, moves }
}

function sessionAfterMoves({ members, moves }: Run): Session {
  return { ...members, cluster: clusterWithMoves(members.cluster, moves) }
}

/** The parts of the plan that a new and a resumed change share: the edit of the inventory, and the final report. */
function commonPlan(session: Session, run: Run, record: OperationRecord): OperationPlan {
  const { members, moves } = run
  return {
    record,
    // The final state, in which certificates no longer contain the old addresses.
    needs: { leadsTo: clusterWithMoves(members.cluster, moves, 'nothing names the old') },
    editInventory: async (saveRecord) => {
      const purpose = `move ${moves.map(({ node, to }) => `${node} to ${endpointsText(to)}`).join(', ')}`
      const edited = await editMoves({ ...session, purpose }, moves, () => saveRecord())
      const message = `${session.cluster.file} does not have the new addresses yet`
      return {
        cluster: edited.cluster,
        // If code in the inventory computes the addresses, the user must edit it, and the operation stays open.
        ...(edited.kind === 'computed' && { open: { message, next: 'edit it, then:' } }),
      }
    },
    report: async (edited, { pausedAt }, { locatedRecord }) => {
      const movedSession = sessionAfterMoves(runOf(edited, run.options, run.observed, record))
      reportEndpoints(session.emit, movedSession.cluster)
      // Without quorum, the run could not see the clients beforehand.
      if (restoresQuorum(locatedRecord.operation))
        session.emit({
          type: 'note',
          message: `give each client these endpoints; ${needsText(movedSession.cluster, 'endpoints')}`,
        })
      if (pausedAt === undefined) return noteClonedMachines(session, moves)
      await reportBothEndpoints(movedSession, moves, membersKeepingOld(record))
      await recordPause(locatedRecord, pausedAt.stage, contextOf(movedSession))
    },
  }
}

/**
 * With `--keep-old`, members serve their old client endpoints too, and the operation pauses so that the user can move
 * the clients. This records which members do so: those whose hosts still have the old address. `--continue` ends that,
 * but only once an earlier run has printed the instructions of the pause (`told`).
 */
function withMembersKeepingOld({ options, moves, observed }: Run, record: OperationRecord): OperationRecord {
  const endsPause = options.continue === true && record.told.length > 0
  const keepsOld =
    !endsPause && (options.keepOld === true || membersKeepingOld(record).length > 0)
      ? membersAbleToKeepOld(moves, observed)
      : []
  const { keepsOld: _, ...args } = record.args
  if (keepsOld.length === 0) return { ...record, args }
  return { ...record, args: { ...args, keepsOld }, finish: suggest`change-ip --continue` }
}

async function checkNew(session: Session, run: Run, beforeRun: BeforeRun, isRecovery: boolean): Promise<Problem[]> {
  const { members, moves, observed } = run
  const { cluster } = session
  const impossible = checkMoves(cluster, moves, observed)
  if (impossible.length > 0) return impossible
  if (!isRecovery) refuse(session, checkNoneHeld(cluster, observed, 'change-ip'))
  await refuseInvalidAddresses(cluster, moves)
  refuse(session, await checkKnownHosts(cluster, moves))
  await refuseUnissuable(members, moves, observed)
  if (isRecovery) return checkAddressRecovery(members, moves, beforeRun)
  await runEarlyChecks(members, moves, beforeRun)
  return []
}

/**
 * Warns of the clients that use an endpoint which this run closes, and asks whether to continue. With `offersPause`,
 * the warning suggests `--keep-old`.
 */
async function checkClients(run: Run, record: OperationRecord, offersPause: boolean): Promise<void> {
  const session = sessionAfterMoves(run)
  const keepingOld = membersKeepingOld(record)
  if (run.options.keepOld === true && keepingOld.length === 0)
    session.emit({ type: 'warning', message: '--keep-old has no effect: no host has an old address of clients' })
  const closing = run.moves.filter(({ node }) => !keepingOld.includes(node))
  const disruption = oldEndpointsDisruption(session.cluster, closing, offersPause && keepingOld.length === 0)
  if (disruption !== undefined) await confirmDisruption(session, disruption, run.options)
  else if (keepingOld.length > 0) await watchClients(session)
}

/** Asks before members are moved only because the inventory has other addresses, since it may be an old copy. */
async function confirmMovesFromInventory({ cluster, ask }: Session, moves: readonly Move[]): Promise<void> {
  const changes = moves
    .map(({ node, from, to }) => `${node} from ${endpointsText(from)} to ${endpointsText(to)}`)
    .join(', ')
  if (await ask.confirm(`Move ${changes}, as in ${cluster.file}?`, '--yes')) return
  throw notConfirmed()
}

/**
 * Reminds the user to disable the member at the old address. The new host may be a clone of a machine that is only
 * switched off, which etcd-deploy cannot detect.
 */
function noteClonedMachines({ cluster, emit }: Pick<Session, 'cluster' | 'emit'>, moves: readonly Move[]): void {
  const oldAddresses = moves.flatMap(({ from: { peer }, to }) =>
    peer.address === to.peer.address || isLoopbackHost(peer.address) ? [] : [peer.address],
  )
  if (oldAddresses.length === 0) return
  const disable = `systemctl disable --now ${cluster.service.name}`
  emit({
    type: 'note',
    message: `if you have copied the machine, the original (${oldAddresses.join(', ')}) must not start the member again; there, as root: ${disable}`,
  })
}
