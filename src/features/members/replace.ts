import { refusedError, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import { refusal, type Problem } from '#engine/problem.ts'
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
import type { Cluster, Endpoints, Node } from '#inventory/model.ts'
import { endpoints, placeAfter, placeIn, sameEndpoints, wished, type Move } from '#inventory/move.ts'
import { addressProblem, canonicalAddress } from '#inventory/network/address.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { compareHashes } from '#observe/integrity/compare-hashes.ts'
import { readHashes } from '#observe/integrity/read-hashes.ts'
import { isHealthy, isRemoved, memberList } from '#observe/members.ts'
import { hasPeerConnection } from '#observe/network/peer-connections.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { nodeProblems } from '#preflight/members/membership.ts'
import { addedMember } from '#preflight/members/partial-join.ts'
import { checkQuorumToReplace, withoutList } from '#preflight/quorum/members.ts'
import { nodeOf, withSuspended } from '#preflight/typed-operation.ts'
import { recordNames } from '#preflight/unfinished.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { confirmedIf, type Verdict } from '#session/operation/claims.ts'
import { beginOperation, reachedAmid } from '#session/operation/record.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import { runOperation, type BeforeRun, type OperationOptions, type Plan } from '#session/operation/run.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { confirmLeaving } from './clients.ts'
import { oldHostOf, warnOfOldHost } from './old-host.ts'
import { addPendingCleanup, forgetReusedHost, removePendingCleanup } from './pending-cleanup.ts'
import { replacementStages } from './recorded.ts'
import { memberNamed } from './removed-member.ts'
import { checkRemaining, replaceAndDisarm } from './repair.ts'
import { joinOf, leavingNodes, replacedArgument, replacedRecord, withNodes, type JoinPlan } from './suspended.ts'

export interface ReplaceOptions extends OperationOptions {
  with?: string
}

const operationName = 'member replace'

/** Replaces a dead, wiped or damaged member: removes it from the cluster, then adds it again as a new one. */
export function memberReplace(name: string, options: ReplaceOptions, confirmFound?: ConfirmFound): Promise<ExitCode> {
  const reachAlso = async (local: LocalCluster) => {
    const { cluster, state } = local
    if (options.abort === true) return reachedAmid(local)
    const recorded = await state.record.read()
    const node = nodeNamed(cluster, name)
    const isOwn = recorded?.name === operationName && nodeOf(recorded) === name
    const [move] =
      isOwn && !isElsewhere(node, options.with, recorded) ? movesRecorded(recorded) : moveOf(node, options.with)
    return new Map([
      ...(await reachedAmid(local)),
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
        isElsewhere: options.with !== undefined && isElsewhere(nodeNamed(session.cluster, name), options.with, record),
      }),
      confirmClaim: (claim, observed) => confirmReplacement(session, options, { name, claim, observed }),
      // The old member has not left yet, so only the address that `--with` wrote must be restored.
      cancellation: {
        replaced: replacedRecord,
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
  const { id } = claim.args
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
  const isNameless = memberList(observed)?.find(({ id }) => id === record.args['id'])?.name === ''
  const join = withOldPlace(await joinOf(session, name, found), isNameless ? moves : [])
  const members = join.among(session)
  const recorded = (await session.state.openPki())?.records.formed?.members
  const oldHost = oldHostOf(nodeNamed(session.cluster, name), moves, observed, recorded)
  let differs = false
  return {
    record,
    check: async () => {
      if (own !== undefined) return []
      const problems = await problemsOf(session, join, moves, { ...found, name })
      if (problems.length > 0) return problems
      const hashes = await readHashes(members, hostsOf(members.cluster, observed))
      differs = compareHashes(hashes).differing.includes(name)
      return checkRemaining(hashes, name, observed)
    },
    needs: { pki: oldHost !== undefined, leadsTo: join.setUpFor(moved(members.cluster, moves)) },
    ask: async () => {
      await confirmLeaving(session, name, found)
      if (differs) session.emit({ type: 'note', message: `the data of ${name} differs from that of the majority` })
      else await confirmIfServing({ ...session, cluster: join.setUpFor(session.cluster) }, name, moves, found)
    },
    snapshot: { of: members, without: name },
    editInventory: async (keep) => {
      const purpose = `replace ${name}: remove its member from the cluster permanently, then add a new one at ${moves[0]?.to.peer.address}`
      const { cluster } = await editMoves({ ...listed, purpose }, moves, () => keep())
      if (oldHost !== undefined) await addPendingCleanup(session, { id: String(record.args['id']), node: oldHost })
      return { cluster: moved(cluster, moves) }
    },
    run: async (edited, about) => {
      const now = join.among(withNodes(withFound(edited, listed.cluster), leaving))
      const stages = join.stages(await replacementStages(record))
      return replaceAndDisarm(now, options, stages, { observed, about: { ...about, ...join.change } })
    },
    report: async (edited) => {
      if (oldHost !== undefined) warnOfOldHost(edited, name, oldHost)
      await forgetReusedHost(session, nodeNamed(edited.cluster, name))
      reportEndpoints(session.emit, edited.cluster)
    },
  }
}

/** A member that has never started has no name, so only its previous address shows that it is the old one. */
function withOldPlace(join: JoinPlan, [move]: readonly Move[]): JoinPlan {
  if (move === undefined) return join
  const clusterDuring = (cluster: Cluster): Cluster => {
    const during = join.change.clusterDuring?.(cluster) ?? cluster
    const formerly = { ...move.from, named: false }
    return { ...during, nodes: during.nodes.map((node) => (node.name === move.node ? { ...node, formerly } : node)) }
  }
  return { ...join, change: { ...join.change, clusterDuring } }
}

/** The edited inventory does not know which members another tool runs. */
function withFound(edited: Session, before: Cluster): Session {
  const nodes = edited.cluster.nodes.map((node) => {
    const { found } = before.nodes.find(({ name }) => name === node.name) ?? {}
    return found === undefined ? node : { ...node, found }
  })
  return { ...edited, cluster: { ...edited.cluster, nodes } }
}

async function confirmIfServing(
  { cluster, ask }: Session,
  name: string,
  moves: readonly Move[],
  { observed, own, wasClaimed }: BeforeRun,
): Promise<void> {
  const [elsewhere] = moves.length > 0 ? [] : nodeProblems(cluster, nodeNamed(cluster, name), observed)
  const serves = isHealthy(reached(observed, name))
    ? `${name} is healthy`
    : elsewhere && `${elsewhere.error.message}, so it may serve there`
  const isAnswered = own !== undefined && (wasClaimed !== true || isRemoved(String(own.args['id']), observed))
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
  const member = memberNamed(cluster, name, observed) ?? (begun && { id: String(begun.args['id']) })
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
    () => checkQuorumToReplace(cluster, name, observed),
    () => checkMoves(cluster, moves, observed),
    () => checkOwnSshAddress(nodeNamed(cluster, name), moves, observed),
  ])
  if (refused.length > 0) return refused
  if (moves.length > 0) await refuseInvalidAddresses(session.cluster, moves)
  const among = join.among({ ...session, cluster: moved(session.cluster, moves) })
  // The hosts may have a colleague's operation besides these, which is still refused.
  await refuseEarly(among, undefined, { ...join.change, operation: recordNames(unfinished) })
  if (join.note !== undefined) session.emit({ type: 'note', message: join.note })
  return []
}

/** `--with` does not change an SSH address that differs from the member's, so that may still lead to the dead host. */
function checkOwnSshAddress(node: Node, [move]: readonly Move[], observed: ObservedState): Problem[] {
  if (move === undefined || placeAfter(node.ssh, move).host !== node.ssh.host) return []
  if (sameEndpoints(move.from, move.to)) return []
  const also = [`if this is the old host: set ssh.host and ssh.port of ${node.name} in the inventory to the new one`]
  return unreachableProblems(node, observed, { forming: false, also })
}

/** Returns the move to the address of `--with`. Without that option, the member keeps its address. */
function moveOf(node: Node, address: string | undefined): Move[] {
  if (address === undefined) return []
  const problem = addressProblem(address)
  if (problem !== undefined) throw usageError(problem)
  const from = endpoints(node)
  return [{ node: node.name, from, to: wished(from, { node: node.name, address: canonicalAddress(address) }) }]
}

/** Returns the cluster with the new addresses, also for SSH. */
function moved(cluster: Cluster, moves: readonly Move[]): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const move = moves.find((each) => each.node === node.name)
    return move === undefined ? node : { ...node, ...move.to, ssh: placeAfter(node.ssh, move) }
  })
  return { ...cluster, nodes }
}

/** Whether `--with` names another address than this unfinished replacement does. */
function isElsewhere(node: Node, address: string | undefined, recorded: OperationRecord): boolean {
  const [asked] = moveOf(node, address)
  return asked !== undefined && !sameEndpoints(asked.to, placeOf(node, recorded))
}

function placeOf(node: Node, recorded: OperationRecord): Endpoints {
  return movesRecorded(recorded).find((move) => move.node === node.name)?.to ?? endpoints(node)
}

/** Refuses another address for an unfinished replacement whose new member runs at the first one. */
function checkSameAddress(
  { cluster }: Session,
  node: Node,
  address: string | undefined,
  { begun, observed }: { begun: OperationRecord; observed: ObservedState },
): Problem[] {
  const runs = hasPeerConnection(observed, addedMember(cluster, begun, observed)?.peerUrls ?? [])
  if (!runs || !isElsewhere(node, address, begun)) return []
  return refusal({
    message: `${node.name} is already being replaced, and runs at ${placeIn(placeOf(node, begun))}`,
    tried: `replace it at ${address}`,
    next: `finish it first: ${finishCommand(begun)}`,
  })
}
