import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { nearest } from '#base/nearest.ts'
import { suggest } from '#base/suggest.ts'
import type { RemovedMember } from '#desired/state.ts'
import { removeFromInventory, returnToInventory } from '#editing/remove-nodes.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refuse } from '#engine/refuse.ts'
import { duringAdoption } from '#features/adoption/api.ts'
import { readKnownSecrets } from '#features/cluster/api.ts'
import type { Node, NodeName, SshTarget } from '#inventory/model.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isAt } from '#observe/match-members.ts'
import { hasLostData, stateOfMember } from '#observe/member-state.ts'
import { isHealthy, isRemoved, memberList } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { cleanupAdvice, type PendingCleanup } from '#preflight/members/pending-cleanup.ts'
import { stalledRemoval } from '#preflight/members/stalled-removal.ts'
import { checkUnfinished, recordNames } from '#preflight/unfinished.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { notConfirmed } from '#session/confirm.ts'
import { forgetHost } from '#session/forget-former-members.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { confirmedIf, type RecordVerdict } from '#session/operation/host-records.ts'
import { beginOperation, recordedMovingHosts } from '#session/operation/record.ts'
import { knownOperation } from '#session/operation/registry.ts'
import {
  runOperation,
  type EditedInventory,
  type BeforeRun,
  type OperationOptions,
  type OperationPlan,
} from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { amongMembers } from '#session/without-new-nodes.ts'
import { announceZones, placedVoters } from '#session/zones.ts'
import { memberOperationArgs } from './arguments.ts'
import { confirmLeaving } from './clients.ts'
import { reportMemberEndpoints } from './endpoints.ts'
import {
  addPendingCleanup,
  cleanupNamed,
  finishCleanup,
  forgetUnreachableHost,
  guessedHost,
  readPendingCleanups,
  removePendingCleanup,
} from './pending-cleanup.ts'
import { leavingProblems, removing } from './removal-checks.ts'
import { findFormerMember, formerMemberTarget, removeFormerMember, warnOfFormerNamesake } from './remove-former.ts'
import { isNamedBy, isId, leaverNamed, leaverRecorded } from './removed-member.ts'
import { sharesNameOrHost, leavingNodes, replacedArgument, replacedRecord, withNodes } from './suspended.ts'

const operationName = 'member remove'

/** The hosts that the removal of `word` must connect to, although the inventory may no longer have them. */
export async function hostsOfRemoval(
  local: LocalCluster,
  word: string,
): Promise<ReadonlyMap<NodeName, readonly SshTarget[]>> {
  const { cluster } = local
  const formerMember = await findFormerMember(local, word)
  if (formerMember !== undefined) return formerMemberTarget(cluster, formerMember)
  const { target, candidates } = await recordedTarget(local, word)
  const hosts = target?.node === undefined ? candidates.map(({ node }) => node) : [target.node]
  const unlisted = hosts.filter((node) => !sharesNameOrHost(cluster.nodes, node))
  const extraNodes = [...leavingNodes(cluster, await local.state.record.read()), ...unlisted]
  return new Map([...(await recordedMovingHosts(local)), ...extraNodes.map(({ name, ssh }) => [name, [ssh]] as const)])
}

export interface RemoveOptions extends OperationOptions {
  /** Set if the command removes several members. It has asked about all of them, and reports the endpoints itself. */
  isOneOfSeveral?: true
}

/**
 * Removes a member permanently and cleans up its host. `word` is the member's name, ID or address, as the user has
 * typed it. A host that cannot be reached is recorded as a pending cleanup, which the same command does later.
 *
 * The removal is an operation: a record on the controller and on the hosts lets a later run resume or `--abort` it.
 * Another unfinished operation is suspended meanwhile.
 */
export async function removeMember(fullSession: Session, word: string, options: RemoveOptions): Promise<ExitCode> {
  // Two cases need no change of the present cluster: `word` names a member of an earlier, removed cluster, or an
  // unreachable host whose pending cleanup the user gives up.
  if (
    options.abort !== true &&
    ((await removeFormerMember(fullSession, word)) || (await forgetUnreachableHost(fullSession, word)))
  )
    return exitCode.done
  // This command also works while another tool still runs some of the members.
  const session = await duringAdoption(fullSession)
  const { cluster } = session
  const inLocalFiles = await recordedTarget(session, word)
  const cleanup = inLocalFiles.cleanup ?? (await observeHostOfId(session, word, inLocalFiles.candidates))
  const knownTarget = inLocalFiles.target ?? (cleanup && { name: cleanup.node.name, node: cleanup.node })
  // The nodes of unfinished removals have left the inventory, but their members may still vote.
  const unfinishedRemovals = leavingNodes(cluster, await session.state.record.read())
  const otherLeavers = unfinishedRemovals.filter(({ name }) => name !== knownTarget?.name)
  const sessionToObserve = withNodes(session, [...otherLeavers, ...(knownTarget?.node ? [knownTarget.node] : [])])
  // For `--abort`, also read the leaving hosts. Without a member list, only they show whether a member is still
  // needed.
  const sessionForAbort = withNodes(session, unfinishedRemovals)
  // Only an earlier removal sets `since`, when it records the host for a cleanup.
  const isRepeated = cleanup?.since !== undefined
  const code = await runOperation(options.abort === true ? sessionForAbort : session, options, {
    name: operationName,
    target: (record, observed) => {
      const recordedLeaver = record.name === operationName ? leaverRecorded(record) : undefined
      const target =
        recordedLeaver && isNamedBy(recordedLeaver, word)
          ? recordedLeaver
          : leaverNamed(cluster, word, observed, cleanup)
      return { node: target?.name ?? word }
    },
    confirmClaim: (unverifiedRecord, observed) =>
      confirmRemoval(session, word, unverifiedRecord, { observed, cleanup, options }),
    cancellation: { replaced: replacedRecord, undo: (record) => undo(session, record) },
    observe: () => observeAfterElection(sessionToObserve),
    decide: async (beforeRun) => {
      const target = beforeRun.resumedRecord
        ? leaverRecorded(beforeRun.resumedRecord)
        : leaverNamed(cluster, word, beforeRun.observed, cleanup)
      if (target !== undefined)
        return planRemoval(session, options, target, { ...beforeRun, leaving: otherLeavers, word, isRepeated })
      // Refuses an operation record that cannot be read.
      refuse(session, checkUnfinished(beforeRun.resumedRecord, undefined, beforeRun.observed))
      await nothingToRemove(session, word, beforeRun.observed)
      return undefined
    },
  })
  // If the user named the address of a host that was a member until now, and it is unreachable, forget it at once.
  if (options.abort !== true && !isRepeated && cleanup?.node.peer.address === word)
    await forgetUnreachableHost(fullSession, word)
  return code
}

/**
 * Verifies a removal record that only hosts have: the command line must name the same member. The member's host and SSH
 * options come from the inventory or `pki/`, not from that record.
 */
async function confirmRemoval(
  { cluster, state }: Session,
  word: string,
  unverifiedRecord: OperationRecord,
  {
    observed,
    cleanup,
    options,
  }: { observed: ObservedState; cleanup: PendingCleanup | undefined; options: OperationOptions },
): Promise<RecordVerdict> {
  const members = (await state.openPki())?.records.formed?.members ?? []
  const knownHosts = [...cluster.nodes, ...(cleanup === undefined ? [] : [cleanup.node]), ...members]
  const host = knownHosts.find(({ name }) => name === memberOperationArgs(unverifiedRecord).node)
  // Accept the record with the locally known host. If etcd lists the recorded member, it must be the one in `word`.
  const rebuilt = { args: { ...unverifiedRecord.args, ...(host && { host }) } }
  if (options.abort === true) return rebuilt
  const listed = (id: unknown) => memberList(observed)?.find((member) => member.id === id)
  return confirmedIf(
    listed(leaverNamed(cluster, word, observed, cleanup)?.id) === listed(memberOperationArgs(unverifiedRecord).id),
    rebuilt,
  )
}

/**
 * Undoes a removal for `--abort`. The member has not left yet, so the inventory gets its node back, and its host needs
 * no cleanup.
 */
async function undo(session: Session, record: OperationRecord): Promise<void> {
  const target = leaverRecorded(record)
  if (target === undefined) return
  if (target.node !== undefined) await returnToInventory(session, [target.node], memberOperationArgs(record).edit)
  const pendingCleanup = (await readPendingCleanups(session)).find(({ memberId }) => memberId === target.id)
  const node = target.node ?? pendingCleanup?.node
  if (node !== undefined) await removePendingCleanup(session, node.peer.address)
}

/**
 * Finds the member that `word` names in the controller's files: that of an unfinished removal, or a host that the
 * inventory no longer has. If `word` may be an ID that these files lack, `candidates` has the hosts that it may mean.
 */
async function recordedTarget(session: LocalCluster, word: string) {
  const record = await session.state.record.read()
  const recordedLeaver = record?.name === operationName ? leaverRecorded(record) : undefined
  // Skip hosts that were only guessed from a peer URL, as no login for them is known.
  const cleanups = (await readPendingCleanups(session)).filter(({ node }) => node.guessed !== true)
  const cleanup = cleanupNamed(cleanups, word) ?? cleanups.find(({ memberId }) => isId(memberId, word))
  const target =
    (recordedLeaver && isNamedBy(recordedLeaver, word) ? recordedLeaver : undefined) ??
    (cleanup && { name: cleanup.node.name, id: cleanup.memberId, node: cleanup.node })
  const mayBeId = /^[\da-f]{1,16}$/i.test(word) && session.cluster.nodes.every(({ name }) => name !== word)
  const candidates = target === undefined && mayBeId ? cleanups.filter(({ memberId }) => memberId === '') : []
  return { cleanup, target, candidates }
}

/** Finds the candidate that has the member with this ID, by the address in etcd's member list. */
async function observeHostOfId(
  session: Session,
  word: string,
  candidates: readonly PendingCleanup[],
): Promise<PendingCleanup | undefined> {
  if (candidates.length === 0) return undefined
  const member = memberList(await observeHosts(session))?.find(({ id }) => isId(id, word))
  return member && candidates.find(({ node }) => isAt(session.cluster, node, member))
}

/**
 * `leaving` has the nodes of other unfinished removals, which may still vote. `isRepeated` means that an earlier
 * removal has recorded the member's host for a cleanup.
 */
async function planRemoval(
  fullSession: Session,
  options: RemoveOptions,
  target: RemovedMember,
  beforeRun: BeforeRun & { leaving: readonly Node[]; word: string; isRepeated: boolean },
): Promise<OperationPlan> {
  const { observed, resumedRecord, unfinished, suspended, wasClaimed, leaving, word, isRepeated } = beforeRun
  const session = amongMembers(withNodes(fullSession, leaving), target.name, observed)
  const finish = suggest`member remove ${target.name}`
  const args = {
    node: target.name,
    id: target.id,
    ...(target.node && { host: target.node }),
    ...replacedArgument(beforeRun),
  }
  const record = resumedRecord ?? beginOperation({ name: operationName, args, finish }, suspended)
  const recordedOperation = await knownOperation(record)
  // The options for the checks and stages of this run. Unreachable hosts only cause a warning.
  const runSettings = { ...recordedOperation?.running, ...removing(target), withoutUnreachable: true } as const
  const selectedNodes = hostsToChange(session, target, observed)
  const host = target.node ?? guessedHost(fullSession.cluster, target, observed)
  const secretWarnings = await readKnownSecrets(fullSession, {
    hosts: host ? [host] : [],
    observed,
    endsCluster: false,
  })
  return {
    record,
    check: async () => {
      const stalled = stalledRemoval(fullSession.cluster, resumedRecord, observed)
      if (stalled !== undefined) return [{ error: stalled.error }]
      // If a `member replace` is suspended, `joins` names its node. Omit that while the node's old member is healthy,
      // or the check would assume that this member has already lost its data.
      const { joins = '', ...withoutJoin } = runSettings
      // A resumed run was checked at its start. If only the hosts had its record (`wasClaimed`), nothing proves that.
      const isUnchecked = resumedRecord === undefined || (wasClaimed === true && !isRemoved(target.id, observed))
      if (isUnchecked)
        await refuseEarly(session, observed, {
          ...(isHealthy(reached(observed, joins)) ? withoutJoin : runSettings),
          operation: [operationName, ...recordNames(unfinished)],
          recorded: record,
          on: selectedNodes,
        })
      // A resumed run may still have to edit the inventory, which must not lose a member that the quorum needs. For
      // that check, `withPeerPorts` reads which members can reach each other.
      else if (fullSession.cluster.nodes.some(({ name }) => name === target.name))
        return leavingProblems(session.cluster, target, await withPeerPorts(session, observed)).filter(
          ({ warning }) => warning !== true,
        )
      return []
    },
    // The controller must be able to write to `pki/`, and to issue the certificates of the resulting cluster
    // (`leadsTo`). While another operation is suspended, that one decides the certificates.
    needs: { pki: true, leadsTo: suspended === undefined ? withoutNode(session.cluster, target.name) : undefined },
    ask: async () => {
      const withTarget = withNodes(session, target.node ? [target.node] : [])
      const before = placedVoters(withTarget.cluster, observed)
      const after = before.filter(({ name }) => name !== target.name)
      if (options.isOneOfSeveral !== true && after.length < before.length)
        await announceZones(session, after, resumedRecord === undefined ? before : undefined)
      await confirmLeaving(withTarget, target, { observed, resumedRecord })
    },
    snapshot: isRemoved(target.id, observed) ? undefined : { of: session, needs: 'quorum', leaving: target.name },
    editInventory: async (saveRecord) => {
      const edited = await editInventory(
        fullSession,
        target,
        { ...beforeRun, isConfirmed: options.isOneOfSeveral === true },
        saveRecord,
      )
      // Record the cleanup before the first change, as the host may fail at any time and the operation record is
      // deleted at the end.
      if (host !== undefined) await addPendingCleanup(session, target.id, host)
      return { ...edited, cluster: withoutNode(session.cluster, target.name) }
    },
    run: ({ cluster }, { locatedRecord, ...about }) =>
      runStages({ ...session, cluster, on: selectedNodes }, recordedOperation?.stages ?? [], options, {
        ...runSettings,
        ...about,
        // Keep the operation record on the other hosts, not on the one that is cleaned up.
        locatedRecord: { ...locatedRecord, notOn: target.name, elsewhere: fullSession.connections },
      }),
    report: async ({ cluster, emit }, { observed: current }) => {
      for (const withoutData of cluster.nodes
        .map(({ name }) => name)
        .filter((name) => hasLostData(cluster, name, current)))
        emit({
          type: 'warning',
          host: withoutData,
          message: 'its data is missing, so this member was left as it is',
          next: [`to see its repair: ${suggest`status`}`],
        })
      refuse(session, secretWarnings)
      await finishCleanup({ ...session, cluster }, target, current, {
        word,
        isRepeated: isRepeated && resumedRecord === undefined,
      })
      if (options.isOneOfSeveral !== true) await reportMemberEndpoints(session, cluster)
    },
  }
}

/**
 * The hosts that the run may change, or undefined for all. It leaves out other members without data, as two of them
 * would otherwise block each other's removal.
 */
function hostsToChange(
  { cluster, connections }: Session,
  target: RemovedMember,
  observed: ObservedState,
): Session['on'] {
  const withoutData = cluster.nodes
    .map(({ name }) => name)
    .filter(
      (name) =>
        name !== target.name && ['without data', 'joining'].includes(stateOfMember(cluster, name, observed).kind),
    )
  return withoutData.length === 0
    ? undefined
    : new Set([...connections.keys()].filter((name) => !withoutData.includes(name)))
}

/**
 * Deletes the node from the inventory, which asks for confirmation. If there is no such edit, it asks for confirmation
 * itself.
 */
async function editInventory(
  session: Session,
  target: RemovedMember,
  {
    observed,
    resumedRecord,
    wasClaimed,
    isRepeated,
    isConfirmed,
  }: BeforeRun & { isRepeated: boolean; isConfirmed: boolean },
  saveRecord: (more?: OperationRecord['args']) => Promise<void>,
): Promise<Pick<EditedInventory, 'open'>> {
  const { cluster, ask } = session
  const node = cluster.nodes.find(({ name }) => name === target.name)
  if (node !== undefined) await warnOfFormerNamesake(session, node)
  const editing = { ...session, purpose: `remove ${target.name} from the cluster permanently` }
  // `--abort` restores the node from the recorded lines.
  if (
    node !== undefined &&
    (await removeFromInventory(editing, [node], (edit) => saveRecord({ edit }), { isConfirmed })) === 'edited'
  )
    return {}
  const isMember = !isRemoved(target.id, observed)
  // Do not ask again in a resumed run, unless only the hosts had its record.
  if ((resumedRecord === undefined || wasClaimed === true) && isMember && !isConfirmed) {
    const question = `Remove ${target.name} (${target.id}) from the cluster permanently?`
    if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  }
  // If only the cleanup of the host is left, fail if the host cannot be reached. The last line of the advice says how
  // to forget it.
  if (isRepeated && !isMember && resumedRecord === undefined && target.node !== undefined)
    refuse(
      session,
      unreachableProblems(target.node, observed, { forming: false, also: cleanupAdvice(target.node).slice(-1) }),
    )
  await saveRecord()
  if (node === undefined) return {}
  // The inventory could not be edited. `open` keeps the operation unfinished until the user has done that by hand.
  return { open: { message: `${cluster.file} still has ${target.name}`, next: 'delete it there, then:' } }
}

/** Succeeds if the member was already removed, and fails for a name that never was a member. */
async function nothingToRemove(session: Session, word: string, observed: ObservedState): Promise<ExitCode> {
  const { cluster, emit } = session
  if (await forgetHost(session, word)) return exitCode.done
  const guessed = cleanupNamed(await readPendingCleanups(session), word)?.node
  if (guessed !== undefined)
    throw new DeployError({
      code: 'host-not-cleaned',
      host: word,
      message: 'its host still needs a cleanup, but no login for it is recorded',
      next: cleanupAdvice(guessed),
    })
  const members = memberList(observed)
  const store = await session.state.openPki()
  const wasMember = store?.issued.some(({ name, kind }) => name === word && kind === 'peer') === true
  if (members !== undefined && wasMember) {
    emit({ type: 'note', message: `${word} is no longer a member, and nothing is left to clean up` })
    return exitCode.done
  }
  const names = [...cluster.nodes, ...(members ?? [])].map(({ name }) => name).filter((name) => name !== '')
  const similarName = nearest(word, names)
  const why = members === undefined ? 'no member answers with the member list' : 'etcd has no such member either'
  throw new DeployError({
    message: `the inventory has no node ${word}, and ${why}`,
    next: similarName === undefined ? `to list all members: ${suggest`member list`}` : `did you mean ${similarName}?`,
    exitCode: members === undefined ? exitCode.refused : exitCode.usage,
  })
}
