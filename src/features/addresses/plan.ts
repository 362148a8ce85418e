import { placeText } from '#base/place-text.ts'
import { suggest } from '#base/suggest.ts'
import { recordPause } from '#engine/intent.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { placeIn, type Move } from '#inventory/move.ts'
import { socketsIn } from '#inventory/network/listening.ts'
import { isLoopbackHost } from '#inventory/network/urls.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { hasQuorum } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { confirmCut, watchClients } from '#session/clients/before.ts'
import { needsText } from '#session/clients/text.ts'
import { confirmQuorumImpact, notConfirmed } from '#session/confirm.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import type { BeforeRun, OperationOptions, Plan } from '#session/operation/run.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import { contextOf, type Session } from '#session/session.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import type { AddressArguments } from './arguments.ts'
import { checkMoves } from './check-moves.ts'
import { ableToKeep, closingOld, membersKeepingOld, reportBoth } from './clients.ts'
import { editMoves, refuseInvalidAddresses } from './edit-inventory.ts'
import { checkKnownHosts } from './known-hosts-after-move.ts'
import { refuseEarlyFor, refuseUnissuable } from './preflight.ts'
import { restoresQuorum } from './recorded.ts'
import { checkRecovery, confirmRecovery } from './recovery-checks.ts'
import { moving } from './stages.ts'

export interface ChangeIpOptions extends OperationOptions, AddressArguments {
  keepOld?: true
}

/** One run of `change-ip`. */
interface Run {
  /** Has only the nodes that are members. */
  members: Session
  options: ChangeIpOptions
  observed: ObservedState
  moves: readonly Move[]
}

/** Plans a new change of addresses. */
export function newPlan(session: Session, options: ChangeIpOptions, found: BeforeRun, record: OperationRecord): Plan {
  const { observed } = found
  const run = runOf(session, options, observed, record)
  const { members, moves } = run
  // Without quorum, etcd accepts no new peer URLs.
  const recovers = !hasQuorum(moving(members.cluster, moves), observed)
  const kept = recovers ? record : withKept(run, record)
  const plan = commonPlan(session, run, kept)
  return {
    ...plan,
    check: () => checkNew(session, run, found, recovers),
    needs: { ...plan.needs, secrets: areAllHealthy(members.cluster, observed) },
    ask: async () => {
      if (recovers) return { copy: await confirmRecovery(session, moves) }
      const names = moves.map(({ node }) => node)
      await confirmQuorumImpact(moved(run), options, { names, why: 'its address changes' }, observed)
      if (options.node === undefined && options.map === undefined) await confirmUnnamed(session, moves)
      return checkClients(run, kept, ableToKeep(moves, observed).length > 0)
    },
    snapshot: recovers ? undefined : { of: members },
  }
}

/** Plans the rest of a change. `record` differs from the unfinished one if the command reverses it. */
export function resumedPlan(
  session: Session,
  options: ChangeIpOptions,
  { observed, own, wasClaimed }: BeforeRun,
  record: OperationRecord,
): Plan {
  const run = runOf(session, options, observed, record)
  const recovers = restoresQuorum(record)
  const kept = recovers ? record : withKept(run, record)
  return {
    ...commonPlan(session, run, kept),
    check: () => Promise.resolve(own === record ? [] : checkMoves(session.cluster, run.moves, observed)),
    ask: async () => {
      if (!recovers) await confirmRemainingRestarts(run, kept)
      if (!recovers) await checkClients({ ...run, options: { ...options, continue: true } }, kept, false)
      else if (wasClaimed === true) await confirmRecovery(session, run.moves)
    },
    snapshot: recovers ? undefined : { of: run.members },
  }
}

/** The cluster may have lost a member since the first run. If one is not healthy, this run may repair it before a restart. */
async function confirmRemainingRestarts(run: Run, record: OperationRecord): Promise<void> {
  const { moves, observed, options } = run
  if (!areAllHealthy(moved(run).cluster, observed)) return
  const listensAtOld = ({ node, from, to }: Move, port: 'peer' | 'client'): boolean => {
    const urls = reached(observed, node)?.process?.environment[`ETCD_LISTEN_${port.toUpperCase()}_URLS`] ?? ''
    const old = placeText(from[port])
    return old !== placeText(to[port]) && socketsIn(urls).some((socket) => placeText(socket) === old)
  }
  const names = moves
    .filter(
      (move) =>
        listensAtOld(move, 'peer') || (listensAtOld(move, 'client') && !membersKeepingOld(record).includes(move.node)),
    )
    .map(({ node }) => node)
  await confirmQuorumImpact(moved(run), options, { names, why: 'its address changes' }, observed)
}

function runOf(session: Session, options: ChangeIpOptions, observed: ObservedState, record: OperationRecord): Run {
  const moves = movesRecorded(record)
  const names = moves.map(({ node }) => node)
  return { members: withoutNewNodes(session, observed, names), options, observed, moves }
}

function moved({ members, moves }: Run): Session {
  return { ...members, cluster: moving(members.cluster, moves) }
}

function commonPlan(session: Session, run: Run, record: OperationRecord): Plan {
  const { members, moves } = run
  return {
    record,
    needs: { leadsTo: moving(members.cluster, moves, 'nothing names the old') },
    editInventory: async (keep) => {
      const purpose = `move ${moves.map(({ node, to }) => `${node} to ${placeIn(to)}`).join(', ')}`
      const edited = await editMoves({ ...session, purpose }, moves, () => keep())
      const message = `${session.cluster.file} does not have the new addresses yet`
      return {
        cluster: edited.cluster,
        ...(edited.kind === 'computed' && { open: { message, next: 'edit it, then:' } }),
      }
    },
    report: async (edited, { pausedAt }, { intent }) => {
      const now = moved(runOf(edited, run.options, run.observed, record))
      reportEndpoints(session.emit, now.cluster)
      // Without quorum, the run could not see the clients beforehand.
      if (restoresQuorum(intent.operation))
        session.emit({
          type: 'note',
          message: `give each client these endpoints; ${needsText(now.cluster, 'endpoints')}`,
        })
      if (pausedAt === undefined) return noteCopies(session, moves)
      await reportBoth(now, moves, membersKeepingOld(record))
      await recordPause(intent, pausedAt.stage, contextOf(now))
    },
  }
}

/**
 * Records which members keep their old endpoints in this run. A lost address ends that, and so does `--continue` once a
 * run has printed the pause.
 */
function withKept({ options, moves, observed }: Run, record: OperationRecord): OperationRecord {
  const passes = options.continue === true && record.told.length > 0
  const keepsOld =
    !passes && (options.keepOld === true || membersKeepingOld(record).length > 0) ? ableToKeep(moves, observed) : []
  const { keepsOld: _, ...args } = record.args
  if (keepsOld.length === 0) return { ...record, args }
  return { ...record, args: { ...args, keepsOld }, finish: suggest`change-ip --continue` }
}

async function checkNew(session: Session, run: Run, found: BeforeRun, recovers: boolean): Promise<Problem[]> {
  const { members, moves, observed } = run
  const { cluster } = session
  const impossible = checkMoves(cluster, moves, observed)
  if (impossible.length > 0) return impossible
  await refuseInvalidAddresses(cluster, moves)
  refuse(session, await checkKnownHosts(cluster, moves))
  await refuseUnissuable(members, moves, observed)
  if (recovers) return checkRecovery(members, moves, found)
  await refuseEarlyFor(members, moves, found)
  return []
}

async function checkClients(run: Run, record: OperationRecord, offersPause: boolean): Promise<void> {
  const session = moved(run)
  const kept = membersKeepingOld(record)
  if (run.options.keepOld === true && kept.length === 0)
    session.emit({ type: 'warning', message: '--keep-old has no effect: no host has an old address of clients' })
  const closing = run.moves.filter(({ node }) => !kept.includes(node))
  const cut = closingOld(session.cluster, closing, offersPause && kept.length === 0)
  if (cut !== undefined) await confirmCut(session, cut, run.options)
  else if (kept.length > 0) await watchClients(session)
}

/** Asks before an edited inventory alone moves members: it may be an old copy. */
async function confirmUnnamed({ cluster, ask }: Session, moves: readonly Move[]): Promise<void> {
  const changes = moves.map(({ node, from, to }) => `${node} from ${placeIn(from)} to ${placeIn(to)}`).join(', ')
  if (await ask.confirm(`Move ${changes}, as in ${cluster.file}?`, '--yes')) return
  throw notConfirmed()
}

/**
 * Reminds the user to disable the member at the old address. The new host may be a clone of a machine that is only
 * switched off, which etcd-deploy cannot detect.
 */
function noteCopies({ cluster, emit }: Pick<Session, 'cluster' | 'emit'>, moves: readonly Move[]): void {
  const left = moves.flatMap(({ from: { peer }, to }) =>
    peer.address === to.peer.address || isLoopbackHost(peer.address) ? [] : [peer.address],
  )
  if (left.length === 0) return
  const disable = `systemctl disable --now ${cluster.service.name}`
  emit({
    type: 'note',
    message: `if you have copied the machine, the original (${left.join(', ')}) must not start the member again; there, as root: ${disable}`,
  })
}
