import { refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import {
  checkMoves,
  editMoves,
  refuseInvalidAddresses,
  takeMovesBack,
  unconfirmedMoves,
} from '#features/addresses/api.ts'
import { duringAdoption, type ConfirmFound } from '#features/adoption/api.ts'
import { nodeNamed } from '#inventory/find-node.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { endpoints, placeAfter, type Move } from '#inventory/move.ts'
import { canonicalAddress } from '#inventory/network/address.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { compareHashes } from '#observe/integrity/compare-hashes.ts'
import { readHashes } from '#observe/integrity/read-hashes.ts'
import { isHealthy, isRemoved, memberList, nameOf } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { sidesOf, sidesText } from '#observe/sides.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { nodeProblems } from '#preflight/members/membership.ts'
import { checkQuorumToReplace, withoutList } from '#preflight/quorum/members.ts'
import { nodeOf, withSuspended } from '#preflight/typed-operation.ts'
import { recordNames } from '#preflight/unfinished.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { confirmedIf, type Verdict } from '#session/operation/claims.ts'
import { beginOperation, movingHosts } from '#session/operation/record.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import { runOperation, type BeforeRun, type OperationOptions, type Plan } from '#session/operation/run.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { reportOldData } from './archive-old-data.ts'
import { memberOperationArgs } from './arguments.ts'
import { confirmLeaving } from './clients.ts'
import {
  checkOwnSshAddress,
  checkSameAddress,
  namesOtherHost,
  moveOf,
  withNewAddresses,
  withOldPlace,
} from './new-host.ts'
import { oldHostOf, warnOfOldHost } from './old-host.ts'
import { addPendingCleanup, forgetReusedHost, removePendingCleanup } from './pending-cleanup.ts'
import { replacementStages } from './recorded.ts'
import { memberNamed } from './removed-member.ts'
import { checkRemaining, replaceAndDisarm } from './repair.ts'
import {
  joinOf,
  leavingNodes,
  replacedArgument,
  replacedRecord,
  withExtraCheck,
  withNodes,
  type JoinPlan,
} from './suspended.ts'

export interface ReplaceOptions extends OperationOptions {
  with?: string
}

const operationName = 'member replace'

/** Replaces a dead, wiped or damaged member: removes it from the cluster, then adds it again as a new one. */
export function memberReplace(name: string, options: ReplaceOptions, confirmFound?: ConfirmFound): Promise<ExitCode> {
  const reachAlso = async ({ cluster, state }: LocalCluster) => {
    const recorded = await state.record.read()
    if (options.abort === true) return movingHosts(cluster, recorded)
    const node = nodeNamed(cluster, name)
    const isOwn = recorded?.name === operationName && nodeOf(recorded) === name
    const [move] =
      isOwn && !namesOtherHost(node, options.with, recorded) ? movesRecorded(recorded) : moveOf(node, options.with)
    return new Map([
      ...movingHosts(cluster, recorded),
      ...leavingNodes(cluster, recorded).map((leaving) => [leaving.name, [leaving.ssh]] as const),
      // Connects only to the new host: the old one is dead, or no longer used.
      ...(move === undefined ? [] : [[name, [placeAfter(node.ssh, move)]] as const]),
    ])
  }
  const work = async (whole: Session): Promise<ExitCode> => {
    const session = await duringAdoption(whole, options.abort === true ? undefined : confirmFound)
    const leaving = options.abort === true ? [] : leavingNodes(session.cluster, await session.state.record.read())
    return runOperation(session, options, {
      name: operationName,
      target: (record) => ({
        node: name,
        namesOtherHost:
          options.with !== undefined && namesOtherHost(nodeNamed(session.cluster, name), options.with, record),
      }),
      confirmClaim: (claim, observed) => confirmReplacement(session, options, { name, claim, observed }),
      // The old member has not left yet, so only the address that `--with` wrote must be restored.
      cancellation: {
        replaced: replacedRecord,
        movedBack: (record) => movesRecorded(record)[0]?.node,
        undo: async (record) => {
          await takeMovesBack(session, movesRecorded(record))
          for (const { from } of movesRecorded(record)) await removePendingCleanup(session, from.peer.address)
        },
      },
      observe: () => observeAfterElection(withNodes(session, leaving)),
      decide: (found) => planOf(session, options, { name, leaving }, found),
    })
  }
  return withSession({ command: operationName, reachAlso }, options, work)
}

/**
 * Checks an operation record that only hosts have. If etcd still lists its member, the command line must name that
 * member.
 */
async function confirmReplacement(
  session: Session,
  { abort, with: address }: ReplaceOptions,
  { name, claim, observed }: { name: string; claim: OperationRecord; observed: ObservedState },
): Promise<Verdict> {
  const wishes = address === undefined ? [] : [{ node: name, address: canonicalAddress(address) }]
  const unconfirmed = await unconfirmedMoves(session, movesRecorded(claim), { wishes, cancels: abort === true })
  if (unconfirmed !== undefined || abort === true) return unconfirmed ?? {}
  const { id } = memberOperationArgs(claim)
  const old = memberList(observed)?.find((member) => member.id === id)
  return confirmedIf(old === undefined || old.name === name || memberNamed(session.cluster, name, observed) === old)
}

/** `leaving`: the nodes of unfinished removals, which count as members until etcd has removed them. */
async function planOf(
  listed: Session,
  options: ReplaceOptions,
  { name, leaving }: { name: string; leaving: readonly Node[] },
  found: BeforeRun,
): Promise<Plan> {
  const session = withNodes(listed, leaving)
  const { observed, own } = found
  const record = own ?? newRecord(session, options, name, found)
  const moves = movesRecorded(record)
  const { id = '' } = memberOperationArgs(record)
  const isNameless = memberList(observed)?.find((member) => member.id === id)?.name === ''
  const join = withOldPlace(await joinOf(session, name, found), isNameless ? moves : [])
  const members = join.among(session)
  const recorded = (await session.state.openPki())?.records.formed?.members
  const oldHost = oldHostOf(nodeNamed(session.cluster, name), moves, observed, recorded)
  let differs = false
  return {
    record,
    check: async () => {
      if (own !== undefined && isRemoved(id, observed)) return []
      if (own !== undefined)
        return checkBeforeRemoval(join.setUpFor(members.cluster), id, await withPeerPorts(members, observed))
      const problems = await problemsOf(session, join, moves, { ...found, name })
      if (problems.length > 0) return problems
      const hashes = await readHashes(members, hostsOf(members.cluster, observed))
      differs = compareHashes(hashes).differing.includes(name)
      return checkRemaining(hashes, name, observed)
    },
    needs: { pki: oldHost !== undefined, leadsTo: join.setUpFor(withNewAddresses(members.cluster, moves)) },
    ask: async () => {
      await confirmLeaving(
        { ...session, cluster: withNewAddresses(session.cluster, moves) },
        { name, id, oldHost },
        found,
      )
      if (differs) session.emit({ type: 'note', message: `the data of ${name} differs from that of the majority` })
      else await confirmIfServing({ ...session, cluster: join.setUpFor(session.cluster) }, name, moves, found)
    },
    snapshot: { of: members, without: name },
    editInventory: async (keep) => {
      const purpose = `replace ${name}: remove its member from the cluster permanently, then add a new one at ${moves[0]?.to.peer.address}`
      const { cluster } = await editMoves({ ...listed, purpose }, moves, () => keep())
      if (oldHost !== undefined) await addPendingCleanup(session, { id, node: oldHost })
      return { cluster: withNewAddresses(cluster, moves) }
    },
    run: async (edited, about) => {
      const now = join.among(withNodes(edited, leaving))
      const stages = join.stages(await replacementStages(record))
      const change = withExtraCheck(join.change, ({ cluster }, fresh) =>
        checkBeforeRemoval(join.setUpFor(cluster), id, fresh),
      )
      return replaceAndDisarm(now, options, stages, { observed, about: { ...about, ...change } })
    },
    report: async (edited, outcome) => {
      reportOldData(edited, name, observed, outcome.observed)
      if (oldHost !== undefined) warnOfOldHost(edited, name, oldHost)
      await forgetReusedHost(session, nodeNamed(edited.cluster, name))
      reportEndpoints(session.emit, edited.cluster)
    },
  }
}

/** The others may have failed during the snapshot or a question, or since an interrupted run. */
function checkBeforeRemoval(cluster: Cluster, id: string, observed: ObservedState): Problem[] {
  const isListed = memberList(observed)?.some((member) => member.id === id) === true
  return isListed ? checkQuorumToReplace(cluster, nameOf(cluster, observed, { id }), observed) : []
}

async function confirmIfServing(
  { cluster, ask }: Session,
  name: string,
  moves: readonly Move[],
  { observed, own, wasClaimed }: BeforeRun,
): Promise<void> {
  const [elsewhere] = moves.length > 0 ? [] : nodeProblems(cluster, nodeNamed(cluster, name), observed)
  const on = reached(observed, name)
  const serves =
    on?.apart !== undefined
      ? `${sidesText(sidesOf(observed))}. The cluster will lack the writes that only ${name} took; its data is renamed`
      : isHealthy(on)
        ? `${name} is healthy`
        : elsewhere && `${elsewhere.error.message}, so it may serve there`
  const isAnswered =
    own !== undefined && (wasClaimed !== true || isRemoved(memberOperationArgs(own).id ?? '', observed))
  if (isAnswered || serves === undefined) return
  if (!(await ask.confirm(`${serves}. Replace it anyway?`, '--yes'))) throw notConfirmed()
}

function newRecord(session: Session, options: ReplaceOptions, name: string, found: BeforeRun): OperationRecord {
  const { observed, unfinished, suspended } = found
  const { cluster } = session
  const node = nodeNamed(cluster, name)
  if (memberList(observed) === undefined) refuse(session, withoutList(cluster, name, observed, 'replaced'))
  const begun = withSuspended(unfinished).find((record) => record.name === operationName && nodeOf(record) === name)
  if (begun !== undefined) refuse(session, checkSameAddress(session, node, options.with, { begun, observed }))
  // An earlier replacement has removed the old member, and its new host is lost, too.
  const member = memberNamed(cluster, name, observed) ?? (begun && { id: memberOperationArgs(begun).id ?? '' })
  if (member === undefined)
    throw refusedError({
      message: `etcd has no member ${name}`,
      tried: 'read the member list',
      next: `if it is new: ${suggest`member add ${name}`}`,
    })
  const finish = suggest`member replace ${name}`
  const args = {
    node: name,
    id: member.id,
    moves: moveOf(node, options.with),
    at: endpoints(node),
    ...replacedArgument(found),
  }
  return beginOperation({ name: operationName, args, finish }, suspended)
}

async function problemsOf(
  session: Session,
  join: JoinPlan,
  moves: readonly Move[],
  { name, observed, unfinished }: BeforeRun & { name: string },
): Promise<Problem[]> {
  const cluster = join.setUpFor(session.cluster)
  const refused = await firstProblems([
    async () => checkQuorumToReplace(cluster, name, await withPeerPorts(session, observed)),
    () => checkMoves(cluster, moves, observed),
    () => checkOwnSshAddress(nodeNamed(cluster, name), moves, observed),
  ])
  if (refused.length > 0) return refused
  if (moves.length > 0) await refuseInvalidAddresses(session.cluster, moves)
  const among = join.among({ ...session, cluster: withNewAddresses(session.cluster, moves) })
  // The hosts may have a colleague's operation besides these, which is still refused.
  await refuseEarly(among, undefined, { ...join.change, operation: recordNames(unfinished) })
  if (join.note !== undefined) session.emit({ type: 'note', message: join.note })
  return []
}
