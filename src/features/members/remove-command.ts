import { DeployError, exitCode, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { afterRemovalOf } from '#editing/remove-nodes.ts'
import { refuse } from '#engine/refuse.ts'
import { duringAdoption } from '#features/adoption/api.ts'
import { expandZones } from '#inventory/zones.ts'
import { observeAfterElection } from '#observe/after-election.ts'
import { memberList } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { operationNode } from '#preflight/typed-operation.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { LocalCluster } from '#session/load-cluster.ts'
import type { OperationOptions } from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import { announceZones, placedVoters } from '#session/zones.ts'
import { reportMemberEndpoints } from './endpoints.ts'
import { cleanupNamed, readPendingCleanups } from './pending-cleanup.ts'
import { checkRemovals, removalOrder } from './removal-order.ts'
import { hostsOfRemoval, removeMember } from './remove.ts'
import { leaverNamed } from './removed-member.ts'
import { leavingNodes, withNodes } from './suspended.ts'

/** Removes the members that the command line names, one at a time. A zone stands for its nodes. */
export function memberRemove(typed: readonly string[], options: OperationOptions): Promise<ExitCode> {
  const reachAlso = async (local: LocalCluster) => {
    const hosts = await Promise.all((await withoutZones(local, typed)).map((word) => hostsOfRemoval(local, word)))
    return new Map(hosts.flatMap((each) => [...each]))
  }
  return withSession({ command: 'member remove', reachAlso }, options, async (session) => {
    const words = await withoutZones(session, typed)
    const record = await session.state.record.read()
    // The removal that an earlier run has left unfinished comes first, and is the one that `--abort` means.
    const begun = words.find((word) => record?.name === 'member remove' && word === operationNode(record))
    if (words.length === 1 || options.abort === true) return removeMember(session, begun ?? words[0] ?? '', options)
    return removeSeveral(session, words, begun, options)
  })
}

/** A zone that the inventory no longer has stands for its removed members, whose hosts may need a cleanup. */
async function withoutZones(local: LocalCluster, words: readonly string[]): Promise<string[]> {
  const { cluster, state } = local
  const members = [...leavingNodes(cluster, await state.record.read()), ...cluster.nodes]
  const removed = (await readPendingCleanups(local)).map(({ node }) => node)
  return expandZones([...removed, ...members.map(({ name }) => ({ name }))], expandZones(members, words))
}

async function removeSeveral(
  fullSession: Session,
  words: readonly string[],
  begun: string | undefined,
  options: OperationOptions,
): Promise<ExitCode> {
  const { state } = fullSession
  const { ordered, firstMember } = await confirmRemovals(fullSession, words, begun)
  const { useBackup: _, ...otherFlags } = options
  const withoutSnapshot = { ...otherFlags, snapshot: false }
  let session = fullSession
  for (const [index, word] of ordered.entries()) {
    const later = ordered.slice(index + 1)
    // One snapshot is enough. Keys that a removal could not revoke on the later hosts are left to the last one.
    const flags = word === firstMember ? options : withoutSnapshot
    const needsAttention = later.length === 0 ? {} : { needsAttention: () => {} }
    await removeMember({ ...session, ...needsAttention }, word, { ...flags, isOneOfSeveral: true })
    // A removal stays open if code in the inventory computes its node.
    if (later.length > 0 && (await state.record.read())?.name === 'member remove')
      throw new DeployError({
        message: `${later.join(', ')} cannot be removed before the removal of ${word} is finished`,
        next: `edit the inventory as shown above, then: ${suggest`member remove ${[word, ...later]}`}`,
      })
    const connections = new Map([...session.connections].filter(([host]) => host !== word))
    session = { ...session, cluster: afterRemovalOf(session.cluster, word), connections }
  }
  await reportMemberEndpoints(session, session.cluster)
  return exitCode.done
}

/**
 * Checks the quorum for all removals, and asks once. Returns them in their order, in which members have the names of
 * their nodes. Words that name no member come early, so that a mistyped one fails before any change.
 */
async function confirmRemovals(
  fullSession: Session,
  words: readonly string[],
  begun: string | undefined,
): Promise<{ ordered: string[]; firstMember: string | undefined }> {
  const { emit, ask, connections, state } = fullSession
  const session = withNodes(
    await duringAdoption(fullSession),
    leavingNodes(fullSession.cluster, await state.record.read()),
  )
  const { cluster } = session
  const observed = await withPeerPorts(session, await observeAfterElection(session))
  const cleanups = await readPendingCleanups(fullSession)
  const leavers = words.map((word) => ({
    word,
    leaver: leaverNamed(cluster, word, observed, cleanupNamed(cleanups, word)),
  }))
  const isListed = (id: string | undefined): boolean => memberList(observed)?.some((each) => each.id === id) === true
  const isPresent = ({ word, leaver }: (typeof leavers)[number]): boolean =>
    isListed(leaver?.id) || cluster.nodes.some(({ name }) => name === word)
  const voters = linkedVoters(cluster, observed)
  const members = removalOrder(
    [...new Set(leavers.filter(isPresent).flatMap(({ leaver }) => leaver?.name ?? []))],
    voters,
  )
  // An earlier run has removed these, and their hosts still do not answer. That must not hold up the others.
  const isSkipped = (word: string): boolean =>
    members.length > 0 && word !== begun && connections.get(word)?.kind === 'unreachable'
  const others = leavers.filter((each) => !isPresent(each)).map(({ word }) => word)
  for (const word of others.filter(isSkipped)) emit({ type: 'note', message: `${word} is no longer a member` })

  if (members.length > 0) {
    if (memberList(observed) !== undefined) refuse(session, checkRemovals(members, voters))
    const before = placedVoters(cluster, observed)
    const after = before.filter(({ name }) => !members.includes(name))
    await announceZones(session, after, begun === undefined ? before : undefined)
    const question = `Remove ${members.join(', ')} from the cluster permanently, and from ${cluster.file}?`
    if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  }
  const ordered = [
    ...new Set([...(begun === undefined ? [] : [begun]), ...others.filter((word) => !isSkipped(word)), ...members]),
  ]
  // Only the removal of a listed member saves a snapshot.
  const listed = leavers.flatMap(({ leaver }) => (leaver !== undefined && isListed(leaver.id) ? leaver.name : []))
  return { ordered, firstMember: ordered.find((name) => listed.includes(name)) ?? ordered[0] }
}
