import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'

import { memberAt } from '#desired/recorded-members.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { isSamePlace, type RecordedMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { confirmedIf, type Verdict } from '#session/operation/claims.ts'
import type { Session } from '#session/session.ts'
import { sourceWord } from '../claim.ts'
import { lostUnlessQuorumCanReturn } from '../on-hosts/lost-members.ts'
import { recoverName } from '../operation-names.ts'
import { copyPath } from './data.ts'
import { restorationOf, type Restoration } from './recorded.ts'
import { situationOf } from './situation.ts'

export interface Typed {
  /** The node, backup or file that the command line names. */
  source: string | undefined
  gone: readonly string[]
}

/** The user must name the dead hosts again, and the data too once it is final. */
export async function confirmRestoration(
  session: Session,
  claim: OperationRecord,
  observed: ObservedState,
  typed: Typed,
): Promise<Verdict> {
  const { cluster } = session
  const store = await session.state.openPki()
  const { from, ...claimed } = restorationOf(claim)
  const gone = claimed.gone.flatMap((member) => ownMember(cluster, store, member))
  const args = { ...claimed, gone, survivors: stillServing(cluster, claimed, observed) ?? claimed.survivors }
  // The plan refuses, or begins a new recovery with all its checks and questions.
  if ((await lostUnlessQuorumCanReturn(session, args, store, observed)).length > 0) return { args: { ...args, from } }
  if (!gone.every(({ name }) => typed.gone.includes(name))) return { lacks: [] }
  const reading = { observed, own: { ...claim, args }, suspended: undefined }
  if (situationOf(session, reading, store, undefined).settled === undefined) return { args }
  const lacks = contradictions(cluster, store, args, observed)
  if (lacks.length > 0) return { lacks }

  const { source, rescued, clusterId = '' } = args
  const settled = {
    ...args,
    source: source && inFolder(session, source),
    rescued: rescued && inFolder(session, rescued),
  }
  const word = typed.source
  if (claim.name !== recoverName) {
    const isNamed = from !== undefined && word?.replace(/\.db$/, '') === from
    // The plan compares any other snapshot with the recorded checksum.
    return confirmedIf(isNamed || args.sha256 !== undefined, {
      args: { ...settled, ...(isNamed && { from }) },
    })
  }
  if (word === undefined) return { lacks: [] }
  const isNamed = word === sourceWord(args)
  if (source?.sha256 === undefined) return confirmedIf(isNamed, { args: { ...settled, from: word } })
  // The run compares the file with the recorded checksum.
  const own = isNamed ? [copyPath(session, clusterId, word), join(session.state.snapshotFolder(), `${word}.db`)] : []
  const file = [...own, resolve(word)].find((path) => existsSync(path)) ?? settled.source?.file
  return confirmedIf(isNamed || existsSync(word), { args: { ...settled, from: word, source: { ...source, file } } })
}

/** Uses only the controller's SSH options, because `pki/` keeps gone members and later commands log in to them. */
function ownMember({ nodes }: Cluster, store: PkiStore | undefined, claimed: RecordedMember): RecordedMember[] {
  const known = [...nodes, ...(store?.records.formed?.members ?? []), ...(store?.records.ended ?? [])].find(
    (member) => member.name === claimed.name && isSamePlace(member, claimed),
  )
  if (known !== undefined) return [{ ...known, settings: {}, gone: true }]
  return nodes
    .slice(0, 1)
    .map((model) => ({ ...memberAt(model, claimed.name, claimed.peer.address), guessed: true, gone: true }))
}

/** If a majority still serves as the old cluster, nothing is final, whatever one host claims. Returns those hosts. */
function stillServing(
  { nodes }: Cluster,
  { clusterId }: Pick<Restoration, 'clusterId'>,
  observed: ObservedState,
): string[] | undefined {
  const names = reachedHosts(observed).flatMap(([name, on]) =>
    isHealthy(on) && clusterId !== undefined && on.etcd?.clusterId === clusterId ? [name] : [],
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
