import { exitCode, refusedError, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { isObservedStopped, mayStillBeMember, membersByCertificate } from '#desired/recorded-members.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { deleteDefaultBackups, findDefaultBackups, type PurgedBackups } from '#features/backups/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { dataFolders } from '#inventory/paths/data-folders.ts'
import { readClients } from '#observe/clients/read.ts'
import { setAsideAt } from '#observe/data/archived-data.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import { observeHosts } from '#observe/hosts.ts'
import { wrongHostProblems } from '#observe/identity.ts'
import { memberList, nameOf } from '#observe/members.ts'
import { withAllSides } from '#observe/sides.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { vacantHostProblem, vacantHosts } from '#observe/vacant-hosts.ts'
import { isSamePlace } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { refuseUnwritable } from '#pki/writable.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { endedCluster, endedWarning } from '#preflight/members/ended.ts'
import {
  fateAlone,
  memberText,
  unlistedAdvice,
  unlistedMembers,
  type UnlistedMember,
} from '#preflight/members/unlisted.ts'
import { addressesHit } from '#session/clients/cut.ts'
import { clientsText } from '#session/clients/text.ts'
import { confirmedOr, notConfirmed } from '#session/confirm.ts'
import { observeEnded } from '#session/forget-ended.ts'
import type { ChangeOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { applyStages } from '#session/stages/apply.ts'
import { countText } from '#ui/units.ts'
import { lacksBinaries } from './lacks-binaries.ts'
import { downProvider } from './provider.ts'

export interface DownOptions extends ChangeOptions {
  purge?: true
  /** Names or IDs of members that `down` may ignore. */
  without?: string
}

export function down(options: DownOptions): Promise<ExitCode> {
  const without = new Set(options.without?.split(',').map((name) => name.trim()))
  return withSession({ command: 'down', without }, options, async (session) => {
    const purge = options.purge === true
    const { cluster, emit } = session
    const recorded = await session.state.record.read()
    // The last step records the end of the cluster in `pki/`. Fail now if it cannot be read or written.
    const store = await session.state.openPki()
    const clusterId = store?.records.formed?.clusterId
    if (store?.records.formed !== undefined) refuseUnwritable(store.folder, 'the end of the cluster')
    if (recorded !== undefined) session.state.record.refuseUnwritable('the end of the unfinished operation')
    refuseReachable(session, without)
    const before = await observeHosts(session)
    // Check for hosts of another cluster first, because the next checks assume that all members belong to this one.
    const foreign = reachedHosts(before).flatMap(([host, on]) => checkHostIsOurs(cluster, host, on, clusterId))
    refuse(session, foreign.length > 0 || purge ? foreign : checkDeletedData(cluster, before), 'nothing was changed')
    refuse(session, checkAddresses(cluster, before, without), 'nothing was changed')
    await confirmUnlisted(session, before, without)
    warnOfV2Keys(session, before)
    const purged = purge ? await preparePurge(session, before) : undefined
    await confirmed(session, purged, recorded, before)
    const keepsBinaries = !purge && (await lacksBinaries(session, before))
    const { default: playbook } = await import('../../../../playbooks/down.ts')
    const { stages } = playbook({ purge })
    const provider = downProvider(cluster, { without, clusterId, keepsBinaries })
    const { observed } = await applyStages({ ...session, on: undefined }, { stages, provider }, { allowDowntime: true })
    if (purged !== undefined) await deleteDefaultBackups(session, observed, purged)
    for (const { hosts, folders } of setAsideAt(cluster, observed))
      emit({ type: 'note', message: `${hosts.join(', ')}: the data is kept in ${folders.join(' and ')}` })
    if (recorded !== undefined) await session.state.record.remove()
    await closeCluster(session, observed, before)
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
  const labelOf = (member: UnlistedMember): string => nameOf(cluster, observed, member)
  const ignored = unlistedMembers(cluster, observed).filter(
    (member) => !without.has(member.id) && !without.has(labelOf(member)),
  )
  if (ignored.length === 0) return
  const total = memberList(observed)?.length ?? 0
  const names = ignored.map(memberText).join(', ')
  const [verb, pronoun] = ignored.length === 1 ? ['is', 'it'] : ['are', 'them']
  const fate = `${names} ${fateAlone(observed, ignored)}`
  const labels = ignored.map(labelOf).join(',')
  const flag = `--without ${labels}`
  await confirmedOr(
    ask,
    { question: `${names} ${verb} not in the inventory. ${fate}. Remove only the others?`, flag },
    refusedError({
      code: 'member-not-in-inventory',
      message: `down would remove only ${total - ignored.length} of ${total} members, because the inventory lacks ${names}`,
      tried: "compare etcd's member list with the inventory",
      answered: `${fate}, and its host cannot join another cluster before down has cleaned it up`,
      next: [
        ...ignored.flatMap((member) => unlistedAdvice(cluster, observed, member)),
        `or ignore ${pronoun}: ${suggest`down --without ${labels}`}`,
      ],
    }),
  )
}

/** Names the clients whose data `--purge` deletes, and returns the backups that it deletes. */
async function preparePurge(session: Session, observed: ObservedState): Promise<PurgedBackups> {
  const { cluster, emit } = session
  const running = reachedHosts(observed).flatMap(([host, on]) => (on.process === undefined ? [] : [host]))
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

async function confirmed(
  { cluster, ask }: Session,
  purged: PurgedBackups | undefined,
  recorded: OperationRecord | undefined,
  observed: ObservedState,
): Promise<void> {
  const names = cluster.nodes.map(({ name }) => name).join(', ')
  const folders = dataFolders(
    cluster,
    cluster.nodes.map(({ name }) => name),
  )
  const count = purged?.backups.length ?? 0
  const backups = count === 0 ? '' : ` It also DELETES ${countText(count, 'backup')}, listed above.`
  const fate = purged
    ? `It DELETES all data in ${folders.all.join(' and ')}, including older data that was renamed.${backups}`
    : `Its data is renamed and kept in ${folders.data.join(' and ')}.`
  const also = recorded === undefined ? '' : ` This also cancels the unfinished operation ${recorded.name}.`
  const v2 = v2Sentence(v2KeysOf(observed))
  const question = `down stops the cluster ${cluster.name} and removes it from ${names}. ${fate}${also}${v2 === undefined ? '' : ` Also, ${v2}.`}`
  if (await ask.typed(question, cluster.name, '--yes')) return
  throw notConfirmed()
}

/**
 * Records in `pki/` that the cluster was removed, so that a new one can be created, and which of its members may still
 * run. `before` is the state before `down`, when etcd could still list its members. It excludes members that were
 * removed earlier.
 */
export async function closeCluster(
  session: Session,
  observed: ObservedState,
  before: ObservedState = observed,
): Promise<void> {
  const { cluster } = session
  const store = await session.state.openPki()
  if (store === undefined) return
  await store.records.rememberEtcdRevision(highestRevision(withAllSides(before)))
  const endsPresent = !areOfEnded(before, store)
  const recorded =
    store.records.formed === undefined || !endsPresent
      ? []
      : (store.records.formed.members ?? membersByCertificate(cluster, store))
  const members = recorded.filter((member) => mayStillBeMember(cluster, member, before))
  const unseen = [...members, ...store.records.ended].filter((member) => !isObservedStopped(cluster, observed, member))
  const states = await observeEnded(session, unseen)
  const running = unseen.filter((member) => states.get(member) !== 'stopped')
  const isRunning = (member: (typeof running)[number]): boolean => running.some((each) => isSamePlace(each, member))
  if (endsPresent) await store.records.close(new Date(), members.filter(isRunning))
  await store.records.forgetEnded((member) => !isRunning(member))
  for (const { message, next } of store.records.ended.map((member) => endedWarning(cluster, member, 'may still run')))
    session.emit({ type: 'warning', message, next })
}

/** Returns true if the hosts had only members of removed clusters. The current cluster then still runs elsewhere. */
function areOfEnded(before: ObservedState, store: PkiStore): boolean {
  const ids = reachedHosts(before).flatMap(([, { formed }]) => (formed === undefined ? [] : [formed.clusterId]))
  return ids.length > 0 && ids.every((id) => endedCluster(store, id) !== undefined)
}
