import { exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { checkNodeIsNoUser } from '#features/auth/api.ts'
import { nodeNamed } from '#inventory/find-node.ts'
import type { NodeName, Cluster } from '#inventory/model.ts'
import { onlyEndpoints } from '#inventory/move.ts'
import { expandZones, type PlacedNode } from '#inventory/zones.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { hasLostData } from '#observe/member-state.ts'
import { mayBeMember, memberList, voterName } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { checkMembersReachable } from '#preflight/addresses/loopback.ts'
import { missingDataError } from '#preflight/data/missing.ts'
import { checkNewerData } from '#preflight/data/newer.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { checkHostIsFree } from '#preflight/foreign-host.ts'
import { checkFormerMembers } from '#preflight/members/former-members.ts'
import { nodeMembershipProblems } from '#preflight/members/membership.ts'
import { isHalfJoined } from '#preflight/members/partial-join.ts'
import { checkQuorumToAdd } from '#preflight/quorum/members.ts'
import { operationNode } from '#preflight/typed-operation.ts'
import { hostsClaiming, recordNames } from '#preflight/unfinished.ts'
import { beginOperation, recordedMovingHosts } from '#session/operation/record.ts'
import {
  runOperation,
  type BeforeRun,
  type Operation,
  type OperationOptions,
  type OperationPlan,
} from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { amongMembers } from '#session/without-new-nodes.ts'
import { announceZones, placedVoters } from '#session/zones.ts'
import { joinsAsLearner, newMemberEntry } from './add-steps.ts'
import { memberOperationArgs } from './arguments.ts'
import { reportMemberEndpoints } from './endpoints.ts'
import { addPendingCleanup } from './pending-cleanup.ts'
import { planJoin, type JoinPlan } from './suspended.ts'

const operationName = 'member add'

/**
 * Adds nodes of the inventory to the running cluster, one at a time. Each addition is an operation with a record on the
 * controller and the hosts, so that an interrupted one can be resumed or cancelled.
 */
export function memberAdd(words: readonly string[], options: OperationOptions): Promise<ExitCode> {
  return withSession({ command: operationName, reachAlso: recordedMovingHosts }, options, async (session) => {
    const { cluster } = session
    const names = expandZones(cluster.nodes, words)
    if (options.abort === true) return runOperation(session, options, operationOf(session, options, names))
    // Many users try `member add` first, but only the inventory can give a new node its address.
    const next = [`add a new node with its address to nodes in ${cluster.file}, then run the same command again`]
    for (const name of names) nodeNamed(cluster, name, { next })
    // Begin with the node of an interrupted run, because its operation record would refuse all other nodes.
    const recordedNode = memberOperationArgs(await session.state.record.read()).node
    const ordered = names.toSorted((a, b) => Number(b === recordedNode) - Number(a === recordedNode))
    // The result of all additions together counts for the zones, so the first one that has work speaks for all.
    let announcement: Promise<void> | undefined
    const announce: Announce = (after, before) => (announcement ??= announceZones(session, after, before))
    for (const index of ordered.keys())
      await runOperation(session, options, operationOf(session, options, ordered.slice(index), announce))
    await reportMemberEndpoints(session, cluster)
    return exitCode.done
  })
}

type Announce = (after: readonly PlacedNode[], before?: readonly PlacedNode[]) => Promise<void>

/**
 * The operation that adds the first node of `names`. It checks the later nodes in advance. `--abort` accepts any of
 * them.
 */
function operationOf(
  session: Session,
  options: OperationOptions,
  names: readonly NodeName[],
  announce?: Announce,
): Operation {
  const { cluster, emit } = session
  return {
    name: operationName,
    target: (record) => ({
      node: (options.abort === true && names.find((name) => name === operationNode(record))) || (names[0] ?? ''),
    }),
    // If only the hosts have an operation record, `confirmClaim` verifies it. Here `{}` accepts it as it is: its node
    // is compared with `target`, and the addresses come from the inventory.
    confirmClaim: () => ({}),
    cancellation: {
      // etcd has not added the member yet. The inventory keeps the node, because the user has written it there.
      undo: async (record) => {
        const { node: name = '', host } = memberOperationArgs(record)
        const inventoryNode = cluster.nodes.find((node) => node.name === name)
        // Remember to clean up the host: it may have private keys already, and the user may delete its node. Do not
        // take its address from a record that only hosts have (`claimed`), which may be forged.
        const nodeToClean = (record.claimed === true ? undefined : host) ?? inventoryNode
        // It never was a member, so its member ID is empty.
        if (nodeToClean !== undefined) await addPendingCleanup(session, '', nodeToClean)
        if (inventoryNode !== undefined)
          emit({
            type: 'note',
            message: `the inventory still has ${name}, which is not a member: run ${suggest`member remove ${name}`} to delete it and clean up its host, or ${suggest`member add ${name}`} to try again`,
          })
      },
    },
    observe: () => observeAfterElection(session),
    decide: (beforeRun) => planAddition(session, options, names, { ...beforeRun, announce }),
  }
}

/**
 * Plans the addition of the first node, or returns undefined if it is a member already. `resumedRecord` is set if this
 * run resumes an interrupted addition. `suspended` is another unfinished operation, which waits for this one.
 */
async function planAddition(
  session: Session,
  options: OperationOptions,
  [name = '', ...later]: readonly NodeName[],
  { announce, ...beforeRun }: BeforeRun & { announce: Announce | undefined },
): Promise<OperationPlan | undefined> {
  const { observed, resumedRecord, suspended, wasClaimed } = beforeRun
  const { emit } = session
  if (resumedRecord === undefined) refuse(session, await endedMemberProblems(session, [name, ...later], beforeRun))
  const newNames = [name, ...later].filter((each) => joinProgress(session.cluster, each, observed) === 'absent')
  if (resumedRecord === undefined)
    refuse(
      session,
      newNames.flatMap((each) => checkNodeIsNoUser(session.cluster, each)),
    )
  // If an operation such as an upgrade is suspended, the new member must be set up to match the others as they are.
  const join = await planJoin(session, name, beforeRun)
  const cluster = join.setUpFor(session.cluster)
  const progress = joinProgress(cluster, name, observed)
  // The first run has checked the new member. If only the hosts had the record (`wasClaimed`), nothing proves that.
  const isUnchecked = resumedRecord === undefined || (wasClaimed === true && progress === 'absent')
  const problems = isUnchecked ? checkNewMember(cluster, name, observed) : []
  if (resumedRecord === undefined && progress === 'joined' && problems.length === 0) {
    emit({ type: 'note', message: `${name} is already a member` })
    return undefined
  }
  const args = { node: name, at: onlyEndpoints(nodeNamed(cluster, name)), host: nodeNamed(session.cluster, name) }
  const finish = suggest`member add ${name}`
  // The cluster after this command: the present members and the named nodes, but no other new node of the inventory.
  const nodes = cluster.nodes.filter(
    (node) => [name, ...later].includes(node.name) || mayBeMember(cluster, node, observed),
  )
  return {
    record: resumedRecord ?? beginOperation({ name: operationName, args, finish }, suspended),
    check: async () => {
      if (resumedRecord === undefined && problems.length === 0)
        await checkLaterNodes(session, later, { observed, suspended }, join)
      return problems.length > 0 ? problems : checkJoinedData(cluster, name, observed)
    },
    // The controller must be able to provide certificates and binaries for this cluster, and secrets for a new host.
    needs: { leadsTo: { ...cluster, nodes }, secrets: resumedRecord === undefined && progress === 'absent' },
    ask: async () => announce?.(nodes, resumedRecord === undefined ? placedVoters(cluster, observed) : undefined),
    run: async (_, runOptions) => {
      if (progress === 'joining') emit({ type: 'note', message: `etcd has already added ${name}: resuming` })
      if (progress === 'absent' && !joinsAsLearner(cluster))
        emit({
          type: 'warning',
          message: `etcd ${cluster.version} has no learners: ${name} votes at once, so until it has started, the cluster tolerates one failure less`,
          next: [],
        })
      if (join.note !== undefined) emit({ type: 'note', message: join.note })
      const { memberAdd: playbook } = await import('../../../playbooks/member-add.ts')
      return runStages(join.among(session), join.stages(playbook.stages), options, { ...runOptions, ...join.change })
    },
    report: () => Promise.resolve(),
  }
}

/**
 * Refuses hosts that still have a member of a removed cluster. It checks the new nodes, and the hosts that report an
 * unverified operation record, which may belong to that cluster too.
 */
async function endedMemberProblems(
  { state }: Session,
  names: readonly NodeName[],
  { observed, suspended }: BeforeRun,
): Promise<Problem[]> {
  const hostsWithRecord = suspended?.claimed === true ? hostsClaiming(suspended, observed) : []
  const hosts = new Map([...observed.hosts].filter(([host]) => names.includes(host) || hostsWithRecord.includes(host)))
  return checkFormerMembers({ hosts }, await state.openPki())
}

/** With several nodes on the command line, checks the hosts of the later ones before the first is added. */
async function checkLaterNodes(
  session: Session,
  names: readonly NodeName[],
  { observed, suspended }: Pick<BeforeRun, 'observed' | 'suspended'>,
  join: JoinPlan,
): Promise<void> {
  const { cluster } = session
  for (const name of names.filter((each) => joinProgress(cluster, each, observed) === 'absent')) {
    const node = nodeNamed(cluster, name)
    const checks = [() => checkHostIsFree(cluster, node, observed), () => checkNewerData(cluster, node, observed)]
    refuse(session, await firstProblems(checks))
    const change = { ...join.change, joins: name, operation: [operationName, ...recordNames(suspended)] }
    await refuseEarly(amongMembers(session, name, observed), undefined, change)
  }
}

/** Reads the progress from etcd's member list, as the operation record of an interrupted `member add` may be lost. */
export function joinProgress(
  cluster: Cluster,
  name: NodeName,
  observed: ObservedState,
): 'absent' | 'joining' | 'joined' {
  const entry = newMemberEntry({ cluster, joins: name }, observed)
  if (entry === undefined) return 'absent'
  return isHalfJoined(entry) ? 'joining' : 'joined'
}

/** Returns the reasons not to add this node now. */
export function checkNewMember(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const node = nodeNamed(cluster, name)
  // etcd already lists this name or peer URL, so check that the entry does not belong to another member.
  if (joinProgress(cluster, name, observed) !== 'absent') return nodeMembershipProblems(cluster, node, observed)
  const occupiedHostProblems = checkHostIsFree(cluster, node, observed)
  if (occupiedHostProblems.length > 0) return occupiedHostProblems
  const newer = checkNewerData(cluster, node, observed)
  if (newer.length > 0) return newer
  const unreachable = checkMembersReachable(cluster, name, observed)
  if (unreachable.length > 0) return unreachable
  return [...otherLearners(cluster, name, observed), ...checkQuorumToAdd(cluster, name, observed)]
}

function checkJoinedData(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const host = reached(observed, name)
  return host && hasLostData(cluster, name, observed) ? missingDataError(cluster, name, host, { observed }) : []
}

/** etcd accepts one learner at a time; since 3.6, as many as `max-learners` allows. */
function otherLearners(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const learners = memberList(observed)?.filter(({ isLearner }) => isLearner) ?? []
  if (learners.length < Math.min(...cluster.nodes.map(({ settings }) => Number(settings['max-learners'] ?? 1))))
    return []
  return learners.flatMap((learner) => {
    const memberLabel = voterName(cluster, observed, learner)
    const node = cluster.nodes.find((each) => each.name === memberLabel)?.name
    return refusalOn(name, {
      message: `${name} cannot be added now: ${memberLabel} is still a learner, and etcd accepts one at a time`,
      tried: "read etcd's member list",
      answered: `member ${learner.id} at ${learner.peerUrls.join(', ')} has no vote yet`,
      next: [
        ...(node === undefined ? [] : [`finish it: ${suggest`member add ${node}`}`]),
        `or remove it: ${suggest`member remove ${memberLabel}`}`,
      ],
    })
  })
}
