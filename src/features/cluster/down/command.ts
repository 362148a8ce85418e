import { exitCode, refusedError, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { isObservedStopped, mayStillBeMember, membersByCertificate } from '#desired/recorded-members.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { deleteDefaultBackups, findDefaultBackups, type PurgedBackups } from '#features/backups/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { dataFolders } from '#inventory/paths/data-folders.ts'
import { expandZones } from '#inventory/zones.ts'
import { readClients } from '#observe/clients/read.ts'
import { setAsideAt } from '#observe/data/archived-data.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import { observeHosts } from '#observe/hosts.ts'
import { wrongHostProblems } from '#observe/identity.ts'
import { memberList, voterName } from '#observe/members.ts'
import { withAllPartitions } from '#observe/partitions.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { vacantHostProblem, vacantHosts } from '#observe/vacant-hosts.ts'
import { hasSamePeerAddress } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { checkLostFiles } from '#preflight/data/lost-files.ts'
import { checkRenamableData } from '#preflight/data/renamable.ts'
import { formerCluster, formerMemberWarning } from '#preflight/members/former-members.ts'
import { manualCleanupAdvice, cleanupRisk, pendingCleanups } from '#preflight/members/pending-cleanup.ts'
import {
  fateAfterDownText,
  memberText,
  unlistedAdvice,
  unlistedMembers,
  type UnlistedMember,
} from '#preflight/members/unlisted.ts'
import { addressesHit } from '#session/clients/disruption.ts'
import { clientsText } from '#session/clients/text.ts'
import { confirmedOr, notConfirmed } from '#session/confirm.ts'
import { observeFormerMembers } from '#session/forget-former-members.ts'
import { recordRemovedHosts } from '#session/left-hosts.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { applyStages } from '#session/stages/apply.ts'
import { warnOfDependents } from '#session/warn-of-dependents.ts'
import { countText } from '#ui/units.ts'
import { readKnownSecrets } from './known-secrets.ts'
import { lacksBinaries } from './lacks-binaries.ts'
import { downProvider } from './provider.ts'

export interface DownOptions extends ChangeOptions {
  purge?: true
  /** Names or IDs of members that `down` may ignore. */
  without?: string
}

/** Stops the cluster and removes it from all hosts. The data is renamed, or deleted with `--purge`. */
export function down(options: DownOptions): Promise<ExitCode> {
  const words = options.without?.split(',').map((name) => name.trim()) ?? []
  return withSession({ command: 'down', without: new Set(words) }, options, async (session) => {
    const without = new Set(expandZones(session.cluster.nodes, words))
    const purge = options.purge === true
    const { cluster, emit } = session
    // `down` cancels any unfinished operation.
    const unfinished = await session.state.record.read()
    // The last step records the end of the cluster in `pki/`. Fail now if it cannot be read or written.
    const store = await session.state.openPki()
    // `formed` is the record of the current cluster, which its bootstrap has written.
    const clusterId = store?.records.formed?.clusterId
    if (store?.records.formed !== undefined) refuseUnwritablePki(store.folder, 'the end of the cluster')
    if (unfinished !== undefined) session.state.record.refuseUnwritable('the end of the unfinished operation')
    refuseReachable(session, without)
    const before = await observeHosts(session)
    // Check for hosts of another cluster first, because the next checks assume that all members belong to this one.
    const foreign = reachedHosts(before).flatMap(([host, hostState]) =>
      checkHostIsOurs(cluster, host, hostState, clusterId),
    )
    // A member may still run on files that were deleted, and stopping it would lose that data. Only `--purge` accepts
    // that.
    refuse(session, foreign.length > 0 || purge ? foreign : checkLostFiles(cluster, before), 'nothing was changed')
    refuse(session, checkAddresses(cluster, before, without), 'nothing was changed')
    const unmovable = reachedHosts(before).flatMap(([host, hostState]) =>
      checkRenamableData(cluster, host, hostState, { purge }),
    )
    refuse(session, unmovable, 'nothing was changed')
    await confirmUnlisted(session, before, without)
    warnOfV2Keys(session, before)
    warnOfDependents(session, [...before.hosts.keys()], before, 'removal')
    const backupsToPurge = purge ? await preparePurge(session, before) : undefined
    await confirmRemoval(session, backupsToPurge, unfinished, before)
    // Find the secrets that stay on the hosts. Take the hosts from `pki/`, as the inventory may already name new ones
    // for a restore.
    const bootstrap = store?.records.formed
    const secretWarnings = await readKnownSecrets(session, {
      hosts: bootstrap === undefined ? [] : (bootstrap.members ?? cluster.nodes),
      observed: before,
      endsCluster: true,
    })
    // A later restore needs etcd's binaries, so they stay on the hosts if the controller cannot get a copy.
    const keepsBinaries = !purge && (await lacksBinaries(session, before))
    const { default: playbook } = await import('../../../../playbooks/down.ts')
    const { stages } = playbook({ purge })
    const provider = downProvider(cluster, { without, clusterId, purge, keepsBinaries })
    // `on` would limit the run to some nodes, but `down` always covers all of them.
    const { observed: after } = await applyStages(
      { ...session, on: undefined },
      { stages, provider },
      { allowDowntime: true },
    )
    if (backupsToPurge !== undefined) await deleteDefaultBackups(session, after, backupsToPurge)
    for (const { hosts, folders } of setAsideAt(cluster, after))
      emit({ type: 'note', message: `${hosts.join(', ')}: the data is kept in ${folders.join(' and ')}` })
    if (unfinished !== undefined) await session.state.record.remove()
    await closeCluster(session, after, before)
    // With only warnings, `refuse` prints them and does not throw.
    refuse(session, secretWarnings)
    return exitCode.done
  })
}

/** Rejects `--without` for a reachable host, because `down` removes every member that it can reach. */
function refuseReachable({ cluster, connections }: Session, without: ReadonlySet<string>): void {
  const reachable = cluster.nodes.filter(({ name }) => without.has(name) && connections.get(name)?.kind === 'connected')
  const [node] = reachable
  if (node === undefined) return
  throw usageError(
    `--without ${node.name}: this host is reachable, so down removes its member too`,
    `to remove only one member and keep the others: ${suggest`member remove ${node.name}`}`,
  )
}

/** With a wrong address, `down` would remove a member of another node, and the node's own member would keep running. */
function checkAddresses(cluster: Cluster, observed: ObservedState, without: ReadonlySet<string>): Problem[] {
  // A host is vacant if it has neither the process nor the data of its node's member, which etcd lists at another
  // address.
  const vacant = vacantHosts(cluster, observed).filter(({ member }) => !without.has(member.id))
  return [
    ...wrongHostProblems(cluster, observed),
    ...vacant.map((host) =>
      vacantHostProblem(cluster, host, `or, if its host is lost: ${suggest`down --without ${host.member.id}`}`),
    ),
  ]
}

/** Asks or refuses if etcd has members that are not in the inventory, because they would keep running. */
async function confirmUnlisted(
  { cluster, ask }: Session,
  observed: ObservedState,
  without: ReadonlySet<string>,
): Promise<void> {
  // A dead member can have the same name as a node. Then `--without` needs its ID.
  const labelOf = (member: UnlistedMember): string => voterName(cluster, observed, member)
  const unlisted = unlistedMembers(cluster, observed).filter(
    (member) => !without.has(member.id) && !without.has(labelOf(member)),
  )
  if (unlisted.length === 0) return
  const total = memberList(observed)?.length ?? 0
  const names = unlisted.map(memberText).join(', ')
  const [verb, pronoun] = unlisted.length === 1 ? ['is', 'it'] : ['are', 'them']
  const consequence = `${names} ${fateAfterDownText(observed, unlisted)}`
  const labels = unlisted.map(labelOf).join(',')
  const flag = `--without ${labels}`
  await confirmedOr(
    ask,
    { question: `${names} ${verb} not in the inventory. ${consequence}. Remove only the others?`, flag },
    refusedError({
      code: 'member-not-in-inventory',
      message: `down would remove only ${total - unlisted.length} of ${total} members, because the inventory lacks ${names}`,
      tried: "compare etcd's member list with the inventory",
      answered: `${consequence}, and its host cannot join another cluster before down has cleaned it up`,
      next: [
        ...unlisted.flatMap((member) => unlistedAdvice(cluster, observed, member)),
        `or ignore ${pronoun}: ${suggest`down --without ${labels}`}`,
      ],
    }),
  )
}

/** Names the clients whose data `--purge` deletes, and returns the backups that it deletes. */
async function preparePurge(session: Session, observed: ObservedState): Promise<PurgedBackups> {
  const { cluster, emit } = session
  const running = reachedHosts(observed).flatMap(([host, hostState]) => (hostState.process === undefined ? [] : [host]))
  const [reading, purged] = await Promise.all([
    running.length === 0 ? undefined : readClients(session),
    findDefaultBackups(session, observed),
  ])
  const connections = reading?.connections ?? []
  if (connections.length > 0)
    emit({
      type: 'warning',
      code: 'client-at-risk',
      message: `--purge deletes the data of clients that are connected now: ${clientsText(cluster, addressesHit(connections), connections)}`,
    })
  const unread = running.filter((host) => reading?.unread.connections.includes(host))
  if (unread.length > 0) emit({ type: 'warning', message: `the clients of ${unread.join(', ')} are unknown` })
  return purged
}

async function confirmRemoval(
  { cluster, ask }: Session,
  purged: PurgedBackups | undefined,
  unfinished: OperationRecord | undefined,
  observed: ObservedState,
): Promise<void> {
  const names = cluster.nodes.map(({ name }) => name).join(', ')
  const folders = dataFolders(
    cluster,
    cluster.nodes.map(({ name }) => name),
  )
  const count = purged?.backups.length ?? 0
  const backups = count === 0 ? '' : ` It also DELETES ${countText(count, 'backup')}, listed above.`
  const consequence = purged
    ? `It DELETES all data in ${folders.all.join(' and ')}, including older data that was renamed.${backups}`
    : `Its data is renamed and kept in ${folders.data.join(' and ')}.`
  const cancelNote = unfinished === undefined ? '' : ` This also cancels the unfinished operation ${unfinished.name}.`
  const v2 = v2Sentence(v2KeysOf(observed))
  const question = `down stops the cluster ${cluster.name} and removes it from ${names}. ${consequence}${cancelNote}${v2 === undefined ? '' : ` Also, ${v2}.`}`
  if (await ask.typed(question, cluster.name, '--yes')) return
  throw notConfirmed()
}

/**
 * Records in `pki/` that the cluster was removed, so that a new one can be created, and which of its members may still
 * run. `before` is the state before `down`, when etcd could still list its members. With that list, members that were
 * removed earlier are not recorded as possibly running.
 */
export async function closeCluster(
  session: Session,
  observed: ObservedState,
  before: ObservedState = observed,
): Promise<void> {
  const { cluster } = session
  const store = await session.state.openPki()
  if (store === undefined) return
  // Record the highest revision that clients may have seen, so that a later restore can continue above it.
  await store.records.rememberEtcdRevision(highestRevision(withAllPartitions(before)))
  const endsCurrentCluster = !hadOnlyRemovedClusters(before, store)
  const recordedMembers =
    store.records.formed === undefined || !endsCurrentCluster
      ? []
      : (store.records.formed.members ?? membersByCertificate(cluster, store))
  const lastMembers = recordedMembers.filter((member) => mayStillBeMember(cluster, member, before))
  // `ended` lists the members of earlier clusters that may still run. Check these too.
  const notSeenStopped = [...lastMembers, ...store.records.ended].filter(
    (member) => !isObservedStopped(cluster, observed, member),
  )
  const states = await observeFormerMembers(session, notSeenStopped)
  const maybeRunning = notSeenStopped.filter((member) => states.get(member) !== 'stopped')
  const mayRun = (member: (typeof maybeRunning)[number]): boolean =>
    maybeRunning.some((each) => hasSamePeerAddress(each, member))
  if (endsCurrentCluster) await recordRemovedHosts(store, cluster, before)
  // `left` lists removed members whose hosts still need a cleanup.
  for (const { node } of store.records.left)
    if (isObservedStopped(cluster, observed, node)) await store.records.forgetLeft(node.peer.address)
  if (endsCurrentCluster) await store.records.close(new Date(), lastMembers.filter(mayRun))
  await store.records.forgetEnded((member) => !mayRun(member))
  for (const { message, next } of store.records.ended.map((member) =>
    formerMemberWarning(cluster, member, 'may still run'),
  ))
    session.emit({ type: 'warning', message, next })
  // Without a cluster, `member remove` cannot verify that such a host has no member, so advise a cleanup by hand.
  for (const { node } of pendingCleanups(cluster, { left: store.records.left, formed: undefined }))
    session.emit({
      type: 'warning',
      code: 'host-not-cleaned',
      host: node.name,
      message: `it has left earlier, and its host still needs a cleanup: ${cleanupRisk}`,
      next: manualCleanupAdvice(clusterOn(cluster, node), 'as root there:'),
    })
}

/** Returns true if the hosts had only members of removed clusters. The current cluster then still runs elsewhere. */
function hadOnlyRemovedClusters(before: ObservedState, store: PkiStore): boolean {
  const ids = reachedHosts(before).flatMap(([, { formed }]) => (formed === undefined ? [] : [formed.clusterId]))
  return ids.length > 0 && ids.every((id) => formerCluster(store, id) !== undefined)
}
