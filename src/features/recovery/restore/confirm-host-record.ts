import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'

import { memberAt } from '#desired/recorded-members.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { hasSamePeerAddress, type RecordedMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { confirmedIf, type RecordVerdict } from '#session/operation/host-records.ts'
import type { Session } from '#session/session.ts'
import { lostUnlessQuorumCanReturn } from '../on-hosts/lost-members.ts'
import { recoverName } from '../operation-names.ts'
import { sourceWord } from '../record-rules.ts'
import { copyPath } from './data.ts'
import { restorationOf, type Restoration } from './recorded.ts'
import { restoreEvidence, restoreState } from './state.ts'

/** What the user has given on the command line. */
export interface RestoreArguments {
  /** The node, backup or file that the command line names. */
  source: string | undefined
  /** The hosts that `--gone` declares dead. */
  gone: readonly string[]
}

/**
 * Decides whether to trust the record of an unfinished restore that only the hosts have, as a host may have forged it.
 * The user must name the dead hosts again, and also the data if its choice is final. Returns the checked `args` if the
 * record is trusted. Otherwise returns `lacks`, which lists where the record contradicts the cluster; the list is empty
 * if the user has only failed to name the hosts or the data.
 */
export async function confirmRestoration(
  session: Session,
  unverifiedRecord: OperationRecord,
  observed: ObservedState,
  typed: RestoreArguments,
): Promise<RecordVerdict> {
  const { cluster } = session
  const store = await session.state.openPki()
  const { from, ...unverified } = restorationOf(unverifiedRecord)
  const deadHosts = unverified.gone.flatMap((member) => withLocalSshOptions(cluster, store, member))
  const args = {
    ...unverified,
    gone: deadHosts,
    survivors: stillServing(cluster, unverified, observed) ?? unverified.survivors,
  }
  // The new cluster has lost its quorum, so the record is not resumed: the command refuses, or begins a new recovery
  // with all its checks and questions.
  if ((await lostUnlessQuorumCanReturn(session, args, store, observed)).length > 0) return { args: { ...args, from } }
  if (!deadHosts.every(({ name }) => typed.gone.includes(name))) return { lacks: [] }
  const evidence = restoreEvidence(cluster, args, observed, store?.records.formed?.clusterId)
  // If the data is not final yet, the command chooses it again, so it needs no confirmation here.
  if (restoreState(args, evidence).rerun === 'chooses again') return { args }
  const lacks = contradictions(cluster, store, args, observed)
  if (lacks.length > 0) return { lacks }

  const { source, rescued, clusterId = '' } = args
  const settled = {
    ...args,
    source: source && inFolder(session, source),
    rescued: rescued && inFolder(session, rescued),
  }
  const sourceArgument = typed.source
  // `snapshot restore` must name the recorded backup, unless the record has a checksum.
  if (unverifiedRecord.name !== recoverName) {
    const isNamed = from !== undefined && sourceArgument?.replace(/\.db$/, '') === from
    // The plan compares any other snapshot with the recorded checksum.
    return confirmedIf(isNamed || args.sha256 !== undefined, {
      args: { ...settled, ...(isNamed && { from }) },
    })
  }
  // `recover` must name the recorded node or backup in `--from`. Data with a checksum may also be given as a file.
  if (sourceArgument === undefined) return { lacks: [] }
  const isNamed = sourceArgument === sourceWord(args)
  if (source?.sha256 === undefined) return confirmedIf(isNamed, { args: { ...settled, from: sourceArgument } })
  // The run compares the file with the recorded checksum.
  const localCopies = isNamed
    ? [copyPath(session, clusterId, sourceArgument), join(session.state.snapshotFolder(), `${sourceArgument}.db`)]
    : []
  const file = [...localCopies, resolve(sourceArgument)].find((path) => existsSync(path)) ?? settled.source?.file
  return confirmedIf(isNamed || existsSync(sourceArgument), {
    args: { ...settled, from: sourceArgument, source: { ...source, file } },
  })
}

/**
 * Rebuilds a dead member with SSH options from the controller, never from the record: `pki/` keeps dead members, and
 * later commands log in to them. An unknown member is marked as `guessed`, so that no command connects to it.
 */
function withLocalSshOptions(
  { nodes }: Cluster,
  store: PkiStore | undefined,
  unverified: RecordedMember,
): RecordedMember[] {
  const known = [...nodes, ...(store?.records.formed?.members ?? []), ...(store?.records.ended ?? [])].find(
    (member) => member.name === unverified.name && hasSamePeerAddress(member, unverified),
  )
  if (known !== undefined) return [{ ...known, settings: {}, gone: true }]
  return nodes
    .slice(0, 1)
    .map((model) => ({ ...memberAt(model, unverified.name, unverified.peer.address), guessed: true, gone: true }))
}

/** If a majority still serves as the old cluster, nothing is final, whatever one host claims. Returns those hosts. */
function stillServing(
  { nodes }: Cluster,
  { clusterId }: Pick<Restoration, 'clusterId'>,
  observed: ObservedState,
): string[] | undefined {
  const names = reachedHosts(observed).flatMap(([name, hostState]) =>
    isHealthy(hostState) && clusterId !== undefined && hostState.etcd?.clusterId === clusterId ? [name] : [],
  )
  return names.length >= quorumOf(nodes.length) ? names : undefined
}

/**
 * A record from the hosts whose source is final skips the checks that protect a healthy cluster. It must therefore
 * match the cluster in `pki/`, if that cluster still serves.
 */
function contradictions(
  cluster: Cluster,
  store: PkiStore | undefined,
  { clusterId, gone }: Restoration,
  observed: ObservedState,
): string[] {
  if (store?.records.formed === undefined) return []
  const serving = stillServing(cluster, store.records.formed, observed)
  if (serving === undefined) return []
  const isKnown =
    clusterId === undefined ||
    [store.records.formed, ...store.records.closed].some((each) => each.clusterId === clusterId)
  return [
    ...(isKnown ? [] : [`it replaces the cluster ${clusterId}, which pki/ does not know`]),
    ...gone.flatMap(({ name }) => (serving.includes(name) ? [`${name} is not gone, but serves`] : [])),
  ]
}

/** Gives the data a path of this controller, to which the user can copy the file. */
function inFolder<Data extends { sha256?: string }>({ state }: Session, data: Data): Data {
  return data.sha256 === undefined ? data : { ...data, file: join(state.snapshotFolder(), `${data.sha256}.db`) }
}
