import { refusedError, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { checkMoves, editMoves, refuseUnsayable, takeMovesBack, unconfirmedMoves } from '#features/addresses/api.ts'
import { duringAdoption, type ConfirmFound } from '#features/adoption/api.ts'
import { nodeNamed } from '#inventory/find-node.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { endpoints, placeAfter, placeIn, sameEndpoints, wished, type Move } from '#inventory/move.ts'
import { addressProblem, canonicalAddress } from '#inventory/network/address.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { compareHashes } from '#observe/integrity/compare-hashes.ts'
import { readHashes } from '#observe/integrity/read-hashes.ts'
import { isHealthy, isRemoved, memberList } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { duringReplacement, endsWithReplacement } from '#preflight/data/replacement.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { nodeProblems } from '#preflight/members/membership.ts'
import { byHand, toBeFeared } from '#preflight/members/pending-cleanup.ts'
import { checkQuorumToReplace, withoutList } from '#preflight/quorum/members.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { confirmedIf, type Verdict } from '#session/operation/claims.ts'
import { beginOperation } from '#session/operation/record.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import { runOperation, type BeforeRun, type OperationOptions, type Plan } from '#session/operation/run.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { amongMembers } from '#session/without-new-nodes.ts'
import { replacementStages } from './recorded.ts'
import { memberNamed } from './removed-member.ts'
import { checkRemaining, replaceAndDisarm } from './repair.ts'

export interface ReplaceOptions extends OperationOptions {
  with?: string
}

const operationName = 'member replace'

/** Replaces a dead, wiped or damaged member: removes it from the cluster, then adds it again as a new one. */
export function memberReplace(name: string, options: ReplaceOptions, confirmFound?: ConfirmFound): Promise<ExitCode> {
  const reachAlso = async ({ cluster, state }: LocalCluster) => {
    if (options.abort === true) return new Map()
    const recorded = await state.record.read()
    const node = nodeNamed(cluster, name)
    const moves = recorded?.name === operationName ? movesRecorded(recorded) : moveOf(node, options.with)
    const [move] = moves
    // Connects only to the new host: the old one is dead, or no longer used.
    return new Map(move === undefined ? [] : [[name, [placeAfter(node.ssh, move)]]])
  }
  const work = async (whole: Session): Promise<ExitCode> => {
    const session = await duringAdoption(whole, options.abort === true ? undefined : confirmFound)
    return runOperation(session, options, {
      name: operationName,
      isMeant: ({ args }) => args['node'] === name,
      confirmClaim: (claim, observed) => confirmReplacement(session, options, { name, claim, observed }),
      // The old member has not left yet, so only the address that `--with` wrote must be restored.
      cancellation: { undo: (record) => takeMovesBack(session, movesRecorded(record)) },
      observe: () => observeAfterElection(session),
      suspend: (other, observed) => duringReplacement(session.cluster, other, name, observed),
      decide: (found) => Promise.resolve(planOf(session, options, name, found)),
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

function planOf(session: Session, options: ReplaceOptions, name: string, found: BeforeRun): Plan {
  const { cluster, emit, ask } = session
  const { observed, own: begun, wasClaimed } = found
  const node = nodeNamed(cluster, name)
  const own = begun && endsWithReplacement(cluster, begun, name, observed) ? undefined : begun
  if (begun !== undefined) refuse(session, checkSameAddress(node, options.with, begun))
  const record = own ?? newRecord(session, options, name, found)
  const moves = movesRecorded(record)
  let differs = false
  return {
    record,
    check: async () => {
      if (own !== undefined) return []
      const problems = await problemsOf(session, name, moves, found)
      if (problems.length > 0) return problems
      const hashes = await readHashes(session, observed)
      differs = compareHashes(hashes).differing.includes(name)
      return checkRemaining(hashes, name, observed)
    },
    needs: { leadsTo: moved(amongMembers(session, name, observed).cluster, moves) },
    ask: async () => {
      if (differs) return emit({ type: 'note', message: `the data of ${name} differs from that of the majority` })
      const [elsewhere] = moves.length > 0 ? [] : nodeProblems(cluster, node, observed)
      const serves = isHealthy(reached(observed, name))
        ? `${name} is healthy`
        : elsewhere && `${elsewhere.error.message}, so it may serve there`
      const isAnswered = own !== undefined && (wasClaimed !== true || isRemoved(String(own.args['id']), observed))
      if (isAnswered || serves === undefined) return
      if (!(await ask.confirm(`${serves}. Replace it anyway?`, '--yes'))) throw notConfirmed()
    },
    snapshot: { of: amongMembers(session, name, observed), without: name },
    editInventory: async (keep) => {
      const purpose = `replace ${name}: remove its member from the cluster permanently, then add a new one at ${moves[0]?.to.peer.address}`
      return { cluster: moved((await editMoves({ ...session, purpose }, moves, () => keep())).cluster, moves) }
    },
    run: async (edited, about) =>
      replaceAndDisarm(edited, options, await replacementStages(record), { name, observed, about }),
    report: async (edited) => {
      warnOfOldHost(edited, movesRecorded(begun ?? record), observed)
      reportEndpoints(emit, edited.cluster)
    },
  }
}

function newRecord(
  session: Session,
  options: ReplaceOptions,
  name: string,
  { observed, suspended }: BeforeRun,
): OperationRecord {
  const { cluster } = session
  const node = nodeNamed(cluster, name)
  if (memberList(observed) === undefined) refuse(session, withoutList(cluster, name, observed, 'replaced'))
  const member = memberNamed(cluster, name, observed)
  if (member === undefined)
    throw refusedError({
      message: `etcd has no member ${name}`,
      tried: 'read the member list',
      next: `if it is new: ${suggest`member add ${name}`}`,
    })
  const finish = suggest`member replace ${name}`
  const args = { node: name, id: member.id, moves: moveOf(node, options.with), at: endpoints(node) }
  return beginOperation({ name: operationName, args, finish }, suspended)
}

async function problemsOf(
  session: Session,
  name: string,
  moves: readonly Move[],
  { observed, unfinished, suspended }: BeforeRun,
): Promise<Problem[]> {
  const { cluster } = session
  const refused = await firstProblems([
    () => checkQuorumToReplace(cluster, name, observed),
    () => checkMoves(cluster, moves, observed),
    () => checkOwnSshAddress(nodeNamed(cluster, name), moves, observed),
  ])
  if (refused.length > 0) return refused
  if (moves.length > 0) await refuseUnsayable(cluster, moves)
  const among = amongMembers({ ...session, cluster: moved(cluster, moves) }, name, observed)
  // The hosts may have a colleague's operation besides these, which is still refused.
  const operation = [unfinished, suspended].flatMap((record) => record?.name ?? [])
  await refuseEarly(among, undefined, { joins: name, operation })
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

/**
 * Prints how to clean up the old host, which may be dead or still running. If the new host also has the old address, it
 * is the same host, and nothing is printed.
 */
export function warnOfOldHost(
  { cluster, emit }: Pick<Session, 'cluster' | 'emit'>,
  [move]: readonly Move[],
  observed: ObservedState,
): void {
  if (move === undefined) return
  const own = reached(observed, move.node)?.addresses ?? []
  if (own.some(({ address }) => address === move.from.peer.address)) return
  emit({
    type: 'warning',
    host: move.node,
    message: `its old host, ${move.from.peer.address}, was not cleaned up: ${toBeFeared}`,
    next: byHand(clusterOn(cluster, move.node), 'if it ever answers again, as root there:'),
  })
}

/** Refuses another address for an unfinished replacement: etcd may already have the new member at the first one. */
function checkSameAddress(node: Node, address: string | undefined, recorded: OperationRecord): Problem[] {
  const [asked] = moveOf(node, address)
  const place = movesRecorded(recorded)[0]?.to ?? endpoints(node)
  if (asked === undefined || sameEndpoints(asked.to, place)) return []
  return refusal({
    message: `${node.name} is already being replaced, at ${placeIn(place)}`,
    tried: `replace it at ${placeIn(asked.to)}`,
    next: [
      `finish it first: ${finishCommand(recorded)}`,
      `or, if that host is lost: ${suggest`member remove ${node.name}`}, then add it to the inventory with another address, and run member add`,
    ],
  })
}
