import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { nearest } from '#base/nearest.ts'
import { suggest } from '#base/suggest.ts'
import type { RemovedMember } from '#desired/state.ts'
import { removeFromInventory, returnToInventory } from '#editing/remove-nodes.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refuse } from '#engine/refuse.ts'
import { duringAdoption } from '#features/adoption/api.ts'
import type { Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { hasLostData, stateOfMember } from '#observe/member-state.ts'
import { isHealthy, isRemoved, memberList } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import type { Left } from '#pki/state.ts'
import { stalledRemoval } from '#preflight/members/stalled-removal.ts'
import { checkUnfinished, recordNames } from '#preflight/unfinished.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { notConfirmed } from '#session/confirm.ts'
import { forgetHost } from '#session/forget-ended.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import { confirmedIf, type Verdict } from '#session/operation/claims.ts'
import { beginOperation, recordedMovingHosts } from '#session/operation/record.ts'
import { knownOperation } from '#session/operation/registry.ts'
import {
  runOperation,
  type EditedInventory,
  type BeforeRun,
  type OperationOptions,
  type Plan,
} from '#session/operation/run.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { amongMembers } from '#session/without-new-nodes.ts'
import { memberOperationArgs } from './arguments.ts'
import { confirmLeaving } from './clients.ts'
import {
  addPendingCleanup,
  forgetUnreachableHost,
  pendingCleanup,
  removePendingCleanup,
  reportCleanup,
} from './pending-cleanup.ts'
import { checkRenamableData } from './read-only-data.ts'
import { leavingProblems, removing } from './removal-checks.ts'
import { goneNamed, goneTarget, removeGone } from './remove-gone.ts'
import { isAbout, leaverNamed, leaverRecorded } from './removed-member.ts'
import { sharesNameOrHost, leavingNodes, replacedArgument, replacedRecord, withNodes } from './suspended.ts'

const operationName = 'member remove'

/** Removes a member permanently and cleans up its host. The same command cleans up an unreachable host later. */
export function memberRemove(word: string, options: OperationOptions): Promise<ExitCode> {
  const reachAlso = async (local: LocalCluster) => {
    const { cluster } = local
    const gone = await goneNamed(local, word)
    if (gone !== undefined) return goneTarget(cluster, gone)
    const node = (await recordedTarget(local, word)).target?.node
    const unlisted = node === undefined || sharesNameOrHost(cluster.nodes, node) ? [] : [node]
    const more = [...leavingNodes(cluster, await local.state.record.read()), ...unlisted]
    return new Map([...(await recordedMovingHosts(local)), ...more.map(({ name, ssh }) => [name, [ssh]] as const)])
  }
  const work = async (whole: Session): Promise<ExitCode> => {
    if (options.abort !== true && ((await removeGone(whole, word)) || (await forgetUnreachableHost(whole, word))))
      return exitCode.done
    const session = await duringAdoption(whole)
    const { cluster } = session
    const { cleanup, target: known } = await recordedTarget(session, word)
    const unlisted = leavingNodes(cluster, await session.state.record.read())
    const leaving = unlisted.filter(({ name }) => name !== known?.name)
    const all = withNodes(session, [...leaving, ...(known?.node ? [known.node] : [])])
    // Without a member list, only its own host shows whether the member is still needed.
    const cancelling = withNodes(session, unlisted)
    return runOperation(options.abort === true ? cancelling : session, options, {
      name: operationName,
      target: (record, observed) => {
        const own = record.name === operationName ? leaverRecorded(record) : undefined
        const target = own && isAbout(own, word) ? own : leaverNamed(cluster, word, observed, cleanup)
        return { node: target?.name ?? word }
      },
      confirmClaim: (claim, observed) => confirmRemoval(session, word, claim, { observed, cleanup, options }),
      cancellation: { replaced: replacedRecord, undo: (record) => undo(session, record) },
      observe: () => observeAfterElection(all),
      decide: async (found) => {
        const target = found.own ? leaverRecorded(found.own) : leaverNamed(cluster, word, found.observed, cleanup)
        if (target !== undefined) return planOf(session, options, target, { ...found, leaving })
        // Refuses an operation record that cannot be read.
        refuse(session, checkUnfinished(found.own, undefined, found.observed))
        await nothingToRemove(session, word, found.observed)
        return undefined
      },
    })
  }
  return withSession({ command: operationName, reachAlso }, options, work)
}

/**
 * The command line must name the same member as the record on the hosts. The member's host and its SSH options are
 * taken from the inventory or `pki/`.
 */
async function confirmRemoval(
  { cluster, state }: Session,
  word: string,
  claim: OperationRecord,
  { observed, cleanup, options }: { observed: ObservedState; cleanup: Left | undefined; options: OperationOptions },
): Promise<Verdict> {
  const members = (await state.openPki())?.records.formed?.members ?? []
  const own = [...cluster.nodes, ...(cleanup === undefined ? [] : [cleanup.node]), ...members]
  const host = own.find(({ name }) => name === memberOperationArgs(claim).node)
  const rebuilt = { args: { ...claim.args, ...(host && { host }) } }
  if (options.abort === true) return rebuilt
  const listed = (id: unknown) => memberList(observed)?.find((member) => member.id === id)
  return confirmedIf(
    listed(leaverNamed(cluster, word, observed, cleanup)?.id) === listed(memberOperationArgs(claim).id),
    rebuilt,
  )
}

/** The member has not left yet, so the inventory gets its node back, and its host needs no cleanup. */
async function undo(session: Session, record: OperationRecord): Promise<void> {
  const target = leaverRecorded(record)
  if (target === undefined) return
  if (target.node !== undefined) await returnToInventory(session, [target.node], memberOperationArgs(record).edit)
  await removePendingCleanup(session, target.name)
}

/** Reads on the controller which member an unfinished removal is about, or whose host still needs a cleanup. */
async function recordedTarget(session: LocalCluster, word: string) {
  const local = await session.state.record.read()
  const unfinished = local?.name === operationName ? leaverRecorded(local) : undefined
  const cleanup = await pendingCleanup(session, word)
  const target =
    (unfinished && isAbout(unfinished, word) ? unfinished : undefined) ??
    (cleanup && { name: cleanup.node.name, id: cleanup.memberId, node: cleanup.node })
  return { cleanup, target }
}

async function planOf(
  whole: Session,
  options: OperationOptions,
  target: RemovedMember,
  found: BeforeRun & { leaving: readonly Node[] },
): Promise<Plan> {
  const { observed, own, unfinished, suspended, wasClaimed, leaving } = found
  const session = amongMembers(withNodes(whole, leaving), target.name, observed)
  const finish = suggest`member remove ${target.name}`
  const args = {
    node: target.name,
    id: target.id,
    ...(target.node && { host: target.node }),
    ...replacedArgument(found),
  }
  const record = own ?? beginOperation({ name: operationName, args, finish }, suspended)
  const known = await knownOperation(record)
  const running = { ...known?.running, ...removing(target), withoutUnreachable: true } as const
  const on = hostsToChange(session, target, observed)
  return {
    record,
    check: async () => {
      const stalled = stalledRemoval(whole.cluster, own, observed)
      if (stalled !== undefined) return [{ error: stalled.error }]
      // The check would assume that the old member of a suspended replacement has lost its data already.
      const { joins = '', ...withoutJoin } = running
      if (own === undefined || (wasClaimed === true && !isRemoved(target.id, observed)))
        await refuseEarly(session, observed, {
          ...(isHealthy(reached(observed, joins)) ? withoutJoin : running),
          operation: [operationName, ...recordNames(unfinished)],
          recorded: record,
          on,
        })
      // A resumed run may still have to edit the inventory, which must not lose a member that the quorum needs.
      else if (whole.cluster.nodes.some(({ name }) => name === target.name))
        return leavingProblems(session.cluster, target, await withPeerPorts(session, observed)).filter(
          ({ warning }) => warning !== true,
        )
      return []
    },
    // While another operation is suspended, it decides the members' certificates, so `leadsTo` is not set.
    needs: { pki: true, leadsTo: suspended === undefined ? withoutNode(session.cluster, target.name) : undefined },
    ask: () => confirmLeaving(session, target, { observed, own }),
    snapshot: isRemoved(target.id, observed) ? undefined : { of: session, needs: 'quorum', leaving: target.name },
    editInventory: async (keep) => {
      const edited = await editInventory(whole, target, { observed, own, wasClaimed }, keep)
      // Recorded before the first change: the host may fail at any time, and the operation record is deleted at the
      // end.
      await addPendingCleanup(session, target)
      return { ...edited, cluster: withoutNode(session.cluster, target.name) }
    },
    run: ({ cluster }, { intent, ...about }) =>
      runStages({ ...session, cluster, on }, known?.stages ?? [], options, {
        ...running,
        ...about,
        intent: { ...intent, notOn: target.name, elsewhere: whole.connections },
      }),
    report: async ({ cluster, emit }, { observed: now }) => {
      const left = reached(now, target.name)
      const there = clusterOn(cluster, target.node ?? target.name)
      if (left !== undefined && checkRenamableData(there, target.name, left).length === 0)
        await removePendingCleanup(session, target.name)
      reportCleanup({ cluster, emit }, target, now, finish)
      for (const host of cluster.nodes.map(({ name }) => name).filter((name) => hasLostData(cluster, name, now)))
        emit({
          type: 'warning',
          host,
          message: 'its data is missing, so this member was left as it is',
          next: [`to see its repair: ${suggest`status`}`],
        })
      reportEndpoints(emit, cluster)
    },
  }
}

/**
 * Leaves out other members that have no data, as two of them would refuse each other's removal. Returns
 * undefined for all hosts.
 */
function hostsToChange(
  { cluster, connections }: Session,
  target: RemovedMember,
  observed: ObservedState,
): Session['on'] {
  const empty = cluster.nodes
    .map(({ name }) => name)
    .filter(
      (name) =>
        name !== target.name && ['without data', 'joining'].includes(stateOfMember(cluster, name, observed).kind),
    )
  return empty.length === 0 ? undefined : new Set([...connections.keys()].filter((name) => !empty.includes(name)))
}

/** The edit of the inventory asks for confirmation. Without an edit, this function asks before the removal. */
async function editInventory(
  session: Session,
  target: RemovedMember,
  { observed, own, wasClaimed }: Omit<BeforeRun, 'suspended'>,
  keep: (more?: OperationRecord['args']) => Promise<void>,
): Promise<Pick<EditedInventory, 'open'>> {
  const { cluster, ask } = session
  const node = cluster.nodes.find(({ name }) => name === target.name)
  const editing = { ...session, purpose: `remove ${target.name} from the cluster permanently` }
  // `--abort` restores the node from the recorded lines.
  if (node !== undefined && (await removeFromInventory(editing, [node], (edit) => keep({ edit }))) === 'edited')
    return {}
  const isMember = !isRemoved(target.id, observed)
  if ((own === undefined || wasClaimed === true) && isMember) {
    const question = `Remove ${target.name} (${target.id}) from the cluster permanently?`
    if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  }
  // Only the cleanup of the host is left, and the host cannot be reached.
  if (!isMember && own === undefined && node === undefined && target.node !== undefined)
    refuse(session, unreachableProblems(target.node, observed, { forming: false }))
  await keep()
  if (node === undefined) return {}
  return { open: { message: `${cluster.file} still has ${target.name}`, next: 'delete it there, then:' } }
}

/** Succeeds if the member was already removed, and fails for a name that never was a member. */
async function nothingToRemove(session: Session, word: string, observed: ObservedState): Promise<ExitCode> {
  const { cluster, emit } = session
  if (await forgetHost(session, word)) return exitCode.done
  const members = memberList(observed)
  const store = await session.state.openPki()
  const wasMember = store?.issued.some(({ name, kind }) => name === word && kind === 'peer') === true
  if (members !== undefined && wasMember) {
    emit({ type: 'note', message: `${word} is no longer a member, and nothing is left to clean up` })
    return exitCode.done
  }
  const names = [...cluster.nodes, ...(members ?? [])].map(({ name }) => name).filter((name) => name !== '')
  const close = nearest(word, names)
  const why = members === undefined ? 'no member answers with the member list' : 'etcd has no such member either'
  throw new DeployError({
    message: `the inventory has no node ${word}, and ${why}`,
    next: close === undefined ? `to list all members: ${suggest`member list`}` : `did you mean ${close}?`,
    exitCode: members === undefined ? exitCode.refused : exitCode.usage,
  })
}
