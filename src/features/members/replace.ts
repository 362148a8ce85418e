import { refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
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
import { duringAdoption, type ConfirmUnmanaged } from '#features/adoption/api.ts'
import { readKnownSecrets } from '#features/cluster/api.ts'
import { nodeNamed } from '#inventory/find-node.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { onlyEndpoints, sshTargetAfterMove, type Move } from '#inventory/move.ts'
import { canonicalAddress } from '#inventory/network/address.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { compareHashes } from '#observe/integrity/compare-hashes.ts'
import { readHashes } from '#observe/integrity/read-hashes.ts'
import { isHealthy, isRemoved, memberList, voterName } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { partitionsOf, partitionsText } from '#observe/partitions.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { nodeMembershipProblems } from '#preflight/members/membership.ts'
import { checkQuorumToReplace, refusalWithoutMemberList } from '#preflight/quorum/members.ts'
import { operationNode, withSuspended } from '#preflight/typed-operation.ts'
import { recordNames } from '#preflight/unfinished.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { confirmedIf, type RecordVerdict } from '#session/operation/host-records.ts'
import { beginOperation, movingHosts } from '#session/operation/record.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import { runOperation, type BeforeRun, type OperationOptions, type OperationPlan } from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { announceZones, placedVoters } from '#session/zones.ts'
import { reportOldData } from './archive-old-data.ts'
import { memberOperationArgs } from './arguments.ts'
import { confirmLeaving } from './clients.ts'
import { reportMemberEndpoints } from './endpoints.ts'
import {
  checkOwnSshAddress,
  checkSameAddress,
  namesOtherHost,
  moveOf,
  withNewAddresses,
  withOldAddress,
} from './new-host.ts'
import { oldHostOf, warnOfOldHost } from './old-host.ts'
import { addPendingCleanup, removePendingCleanup } from './pending-cleanup.ts'
import { prepareNewHost } from './prepare-host.ts'
import { replacementStages } from './recorded.ts'
import { memberNamed } from './removed-member.ts'
import { checkRemainingData, replaceAndDisarm } from './repair.ts'
import {
  planJoin,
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

/**
 * Replaces a dead, wiped or damaged member: removes it from the cluster, then adds it again as a new one. With `--with
 * ADDRESS`, the new member is on another host; that change of address is called a move. The command is an operation: it
 * keeps a record on the controller and the hosts, so that it can be resumed or aborted. `confirmFound` asks the user if
 * another tool still runs some of the members.
 */
export function memberReplace(
  name: string,
  options: ReplaceOptions,
  confirmFound?: ConfirmUnmanaged,
): Promise<ExitCode> {
  // Also connect to the hosts that unfinished operations or `--with` add to those of the inventory.
  const reachAlso = async ({ cluster, state }: LocalCluster) => {
    const recorded = await state.record.read()
    if (options.abort === true) return movingHosts(cluster, recorded)
    const node = nodeNamed(cluster, name)
    const isThisReplacement = recorded?.name === operationName && operationNode(recorded) === name
    const [move] =
      isThisReplacement && !namesOtherHost(node, options.with, recorded)
        ? movesRecorded(recorded)
        : moveOf(node, options.with)
    return new Map([
      ...movingHosts(cluster, recorded),
      ...leavingNodes(cluster, recorded).map((leaving) => [leaving.name, [leaving.ssh]] as const),
      // Connects only to the new host: the old one is dead, or no longer used.
      ...(move === undefined ? [] : [[name, [sshTargetAfterMove(node.ssh, move)]] as const]),
    ])
  }
  const work = async (fullSession: Session): Promise<ExitCode> => {
    const session = await duringAdoption(fullSession, options.abort === true ? undefined : confirmFound)
    const leaving = options.abort === true ? [] : leavingNodes(session.cluster, await session.state.record.read())
    return runOperation(session, options, {
      name: operationName,
      target: (record) => ({
        node: name,
        namesOtherHost:
          options.with !== undefined && namesOtherHost(nodeNamed(session.cluster, name), options.with, record),
      }),
      confirmClaim: (unverifiedRecord, observed) =>
        confirmReplacement(session, options, { name, claim: unverifiedRecord, observed }),
      // `--abort` is possible only before the old member has left, so it only has to undo the edit of `--with`.
      cancellation: {
        replaced: replacedRecord,
        // The node whose new host leaves the inventory again, and so must keep no operation record.
        movedBack: (record) => movesRecorded(record)[0]?.node,
        undo: async (record) => {
          await takeMovesBack(session, movesRecorded(record))
          for (const { from } of movesRecorded(record)) await removePendingCleanup(session, from.peer.address)
        },
      },
      observe: () => observeAfterElection(withNodes(session, leaving)),
      decide: (beforeRun) => planReplacement(session, options, { name, leaving }, beforeRun),
    })
  }
  return withSession({ command: operationName, reachAlso }, options, work)
}

/**
 * Root on a host could have forged an operation record that only hosts have (a `claim`). So it counts only if it
 * matches the command line: the same move, and the same member if etcd still lists that.
 */
async function confirmReplacement(
  session: Session,
  { abort, with: address }: ReplaceOptions,
  { name, claim, observed }: { name: string; claim: OperationRecord; observed: ObservedState },
): Promise<RecordVerdict> {
  // The record's change of address must be the one that the user has typed.
  const wishes = address === undefined ? [] : [{ node: name, address: canonicalAddress(address) }]
  const unconfirmed = await unconfirmedMoves(session, movesRecorded(claim), { wishes, cancels: abort === true })
  if (unconfirmed !== undefined || abort === true) return unconfirmed ?? {}
  const { id } = memberOperationArgs(claim)
  const old = memberList(observed)?.find((member) => member.id === id)
  return confirmedIf(old === undefined || old.name === name || memberNamed(session.cluster, name, observed) === old)
}

/**
 * Returns the phases of the operation, which `runOperation` calls. `leaving` has the nodes of unfinished removals,
 * which count as members until etcd has removed them.
 */
async function planReplacement(
  inventorySession: Session,
  options: ReplaceOptions,
  { name, leaving }: { name: string; leaving: readonly Node[] },
  beforeRun: BeforeRun,
): Promise<OperationPlan> {
  const session = withNodes(inventorySession, leaving)
  const { observed, resumedRecord } = beforeRun
  const record = resumedRecord ?? newRecord(session, options, name, beforeRun)
  const moves = movesRecorded(record)
  const { id = '' } = memberOperationArgs(record)
  const hasNeverStarted = memberList(observed)?.find((member) => member.id === id)?.name === ''
  // `join` adapts the addition of the new member to any unfinished operation that this one suspends. `among` narrows a
  // session to the members and the new node, and `setUpFor` gives the cluster for which that node is set up.
  const join = withOldAddress(await planJoin(session, name, beforeRun), hasNeverStarted ? moves : [])
  const memberSession = join.among(session)
  const recordedMembers = (await session.state.openPki())?.records.formed?.members
  const node = nodeNamed(session.cluster, name)
  const oldHost = oldHostOf(node, moves, observed, recordedMembers)
  // A host without the member's settings was reinstalled, and its old disk may still exist.
  const isReinstalled = reached(observed, name)?.files.has(layoutOf(session.cluster).env) === false
  const abandonedHosts = oldHost ? [{ ...oldHost, name }] : isReinstalled ? [node] : []
  const secretWarnings = await readKnownSecrets(session, { hosts: abandonedHosts, observed, endsCluster: false })
  // Set by `check`, which runs before `ask`.
  let hasDifferentData = false
  return {
    record,
    check: async () => {
      if (resumedRecord !== undefined && isRemoved(id, observed)) return []
      if (resumedRecord !== undefined)
        // `withPeerPorts` reads which members can reach each other, which the quorum check needs.
        return checkBeforeRemoval(
          join.setUpFor(memberSession.cluster),
          id,
          await withPeerPorts(memberSession, observed),
        )
      const problems = await checkReplacement(session, join, moves, { ...beforeRun, name })
      if (problems.length > 0) return problems
      const hashes = await readHashes(memberSession, hostsOf(memberSession.cluster, observed))
      hasDifferentData = compareHashes(hashes).differing.includes(name)
      return checkRemainingData(hashes, name, observed)
    },
    // The controller must be able to record the old host in `pki/`, and to issue the resulting cluster's certificates.
    needs: { pki: oldHost !== undefined, leadsTo: join.setUpFor(withNewAddresses(memberSession.cluster, moves)) },
    ask: async () => {
      // The user may have given the node another zone for its new host. `pki/` has the previous one.
      const placed = placedVoters(memberSession.cluster, observed)
      const zone = recordedMembers?.find((member) => member.name === name)?.zone ?? node.zone
      const before = placed.map((voter) => (voter.name === name && zone !== undefined ? { name, zone } : voter))
      const after = [...placed.filter((voter) => voter.name !== name), node]
      await announceZones(session, after, resumedRecord === undefined ? before : undefined)
      await confirmLeaving(
        { ...session, cluster: withNewAddresses(session.cluster, moves) },
        { name, id, oldHost, isReplaced: oldHost === undefined },
        beforeRun,
      )
      if (hasDifferentData)
        session.emit({ type: 'note', message: `the data of ${name} differs from that of the majority` })
      else await confirmIfServing({ ...session, cluster: join.setUpFor(session.cluster) }, name, moves, beforeRun)
    },
    snapshot: { of: memberSession, without: name },
    editInventory: async (saveRecord) => {
      const purpose = `replace ${name}: remove its member from the cluster permanently, then add a new one at ${moves[0]?.to.peer.address}`
      const atNewHost = join.among({ ...session, cluster: withNewAddresses(session.cluster, moves) })
      // The question about the edit is the user's consent, so the host is prepared after it. Without a move there is none.
      let beginning: Promise<void> | undefined
      const begin = () => (beginning ??= prepareNewHost(atNewHost, name, join, beforeRun).then(() => saveRecord()))
      const { cluster } = await editMoves({ ...inventorySession, purpose }, moves, begin)
      await begin()
      if (oldHost !== undefined) await addPendingCleanup(session, id, oldHost)
      return { cluster: withNewAddresses(cluster, moves) }
    },
    run: async (edited, about) => {
      const editedMemberSession = join.among(withNodes(edited, leaving))
      const stages = join.stages(await replacementStages(record))
      const change = withExtraCheck(join.change, ({ cluster }, fresh) =>
        checkBeforeRemoval(join.setUpFor(cluster), id, fresh),
      )
      return replaceAndDisarm(editedMemberSession, options, stages, { observed, about: { ...about, ...change } })
    },
    report: async (edited, outcome) => {
      reportOldData(edited, name, observed, outcome.observed)
      if (oldHost !== undefined) warnOfOldHost(edited, name, oldHost)
      refuse(session, secretWarnings)
      await reportMemberEndpoints(session, edited.cluster)
    },
  }
}

/**
 * Checks the quorum again right before the old member is removed. Other members may have failed during the snapshot or
 * a question, or since an interrupted run.
 */
function checkBeforeRemoval(cluster: Cluster, id: string, observed: ObservedState): Problem[] {
  const isListed = memberList(observed)?.some((member) => member.id === id) === true
  return isListed ? checkQuorumToReplace(cluster, voterName(cluster, observed, { id }), observed) : []
}

/**
 * Asks before it replaces a member that may still serve clients: a healthy one, one at another address, or one that has
 * become a separate cluster (`apart`).
 */
async function confirmIfServing(
  { cluster, ask }: Session,
  name: string,
  moves: readonly Move[],
  { observed, resumedRecord, wasClaimed }: BeforeRun,
): Promise<void> {
  const [elsewhere] = moves.length > 0 ? [] : nodeMembershipProblems(cluster, nodeNamed(cluster, name), observed)
  const hostState = reached(observed, name)
  const reasonToAsk =
    hostState?.apart !== undefined
      ? `${partitionsText(partitionsOf(observed))}. The cluster will lack the writes that only ${name} took; its data is renamed`
      : isHealthy(hostState)
        ? `${name} is healthy`
        : elsewhere && `${elsewhere.error.message}, so it may serve there`
  // A resumed run has asked at its start. If only the hosts had its record (`wasClaimed`), ask again while the old
  // member is still in the cluster.
  const isAnswered =
    resumedRecord !== undefined &&
    (wasClaimed !== true || isRemoved(memberOperationArgs(resumedRecord).id ?? '', observed))
  if (isAnswered || reasonToAsk === undefined) return
  if (!(await ask.confirm(`${reasonToAsk}. Replace it anyway?`, '--yes'))) throw notConfirmed()
}

function newRecord(session: Session, options: ReplaceOptions, name: string, beforeRun: BeforeRun): OperationRecord {
  const { observed, unfinished, suspended } = beforeRun
  const { cluster } = session
  const node = nodeNamed(cluster, name)
  if (memberList(observed) === undefined) refuse(session, refusalWithoutMemberList(cluster, name, observed, 'replaced'))
  const earlierRecord = withSuspended(unfinished).find(
    (record) => record.name === operationName && operationNode(record) === name,
  )
  if (earlierRecord !== undefined)
    refuse(session, checkSameAddress(session, node, options.with, { begun: earlierRecord, observed }))
  // If etcd has no such member, an earlier replacement may have removed it and then lost its new host too.
  const member =
    memberNamed(cluster, name, observed) ?? (earlierRecord && { id: memberOperationArgs(earlierRecord).id ?? '' })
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
    at: onlyEndpoints(node),
    ...replacedArgument(beforeRun),
  }
  return beginOperation({ name: operationName, args, finish }, suspended)
}

async function checkReplacement(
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
  // Accept only these unfinished operations. If the hosts also have a colleague's, it is still refused.
  await refuseEarly(among, undefined, { ...join.change, operation: recordNames(unfinished) })
  if (join.note !== undefined) session.emit({ type: 'note', message: join.note })
  return []
}
