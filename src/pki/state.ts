import { refusedError } from '#base/errors.ts'
import type { Node } from '#inventory/model.ts'
import { migratePkiState, pkiVersion, type StoredPkiState } from '#migrations/pki-state.ts'
import type { LeafKind } from './leaf.ts'
import type { RevocationReason } from './revocation/reasons.ts'
import type { PendingRequest } from './signer/pending.ts'
import type { Requested } from './signer/request.ts'

/**
 * The index of `pki/`, the controller's directory of CAs, certificates and keys. Each change of `pki/` writes a new
 * numbered subdirectory, a revision, and the newest has this state in `cluster.json`. CAs have numbers of their own,
 * called generations. The functions `with…` below return a changed copy.
 */
export interface State {
  cluster: string
  /** Increases by one with every change. Hosts record it, so that an older copy of `pki/` is recognised. */
  revision: number
  /**
   * `issues` is the generation of the CA that signs new certificates. `trusted` has those that hosts must trust: one,
   * or two during a CA rotation, the next one last.
   */
  ca: { issues: number; trusted: number[] }
  /** Every CA of this cluster, also old ones and an imported one that is not used yet. */
  authorities: Authority[]
  /** Generation of the imported CA that is the target of the next rotation, until that is finished. */
  importedTarget?: number
  /** Every certificate that was issued, the oldest first. */
  leaves: IssuedLeaf[]
  /** Every revocation. The CRL on the hosts has only those that can still matter. */
  revoked: Revocation[]
  /** The generations that no running member trusts any more. A member reads its CAs only at its start. */
  retiredCas?: number[]
  /**
   * A time that the hosts' clocks had reached when a CRL was signed (RFC 3339). It proves that certificates which end
   * before it have expired.
   */
  hostsTime?: string
  /** Requests to an external CA (a signer) whose certificates are not in use yet. */
  requests?: PendingRequest[]
  /** How far the peer port is restricted to a reserved common name. Absent if it admits every certificate of its CA. */
  peerName?: PeerNameStage
  /** The revision whose directory contains the CRL. */
  crl: number
  /** The bootstrap of the current cluster. Absent before the first one, and after `down`. */
  formed?: RecordedBootstrap
  /** Clusters that `down` or a restore has removed. Their `members` are those that may still run. */
  closed: (RecordedBootstrap & { closedAt: string })[]
  /** Proofs of replaced clusters that the hosts have shown, the newest first. See replacement-proof.ts. */
  replacementProofs?: string[]
  /** Removed members whose hosts still need a cleanup. */
  left?: RemovedHost[]
  /** Serial numbers of certificates whose keys a former host may have. They are replaced, and then revoked. */
  leftBehind?: string[]
  /** The highest revision of etcd that was seen in any of these clusters. A restored cluster starts above it. */
  etcdRevision?: number
  /**
   * Some operations pause until the user has done something. This is the last pause whose instructions were printed.
   * With it, a controller that lacks the operation's record can continue after that pause.
   */
  pause?: AnnouncedPause
  /**
   * The times at which a lost `pki/` was rebuilt from the hosts (taken back). Hosts record the last time, so that every
   * other copy of `pki/` is recognised as outdated.
   */
  takenBack?: string[]
  /**
   * Clients that may have been revoked in a lost copy of `pki/`, before this one was rebuilt. They get no certificate
   * automatically: only `certs issue` gives them their first one.
   */
  withheld?: string[]
  /** The store was rebuilt, but the hosts may still lack its files. */
  isTakingBack?: true
}

export interface AnnouncedPause {
  /** The name, start time and arguments in the operation record. */
  operation: string
  since: string
  args: Readonly<Record<string, unknown>>
  /** The stage before the pause. */
  stage: string
  /** The generations of the CAs that were trusted. They distinguish one rotation from the next. */
  trusted: readonly number[]
}

/** A removed member whose host still needs a cleanup. The host may be unreachable for a long time. */
export interface RemovedHost {
  /** The node from the inventory, with the address of its host. */
  node: RecordedMember
  /** Empty if the host's member has never joined, or was removed with etcd's own tools. */
  memberId: string
  /** RFC 3339. */
  since: string
}

/**
 * At the stage `issued`, peer certificates get the reserved common name. At `required`, all members have such a
 * certificate, and must admit no other.
 */
export type PeerNameStage = 'issued' | 'required'

/** Each generation has one main CA, and may have further ones for some kinds of certificates. */
export interface Authority {
  generation: number
  /** It signs these kinds instead of the main CA. Absent for the main CA. */
  kinds?: LeafKind[]
  /** The revision whose directory contains it. */
  revision: number
  /** Another tool or a lost copy of `pki/` may have signed certificates with it. */
  imported?: true
  /** Its key was lost before the cluster was adopted, so it signs nothing any more. */
  hasNoKey?: true
  /**
   * This CA is that of `tls.signer`: it signs requests and does not share its key. The main CA of its generation signs
   * the revocation list.
   */
  isSigner?: true
}

export interface Revocation {
  /** The certificate's serial number, in its canonical form. */
  serial: string
  /** RFC 3339. */
  revokedAt: string
  reason: RevocationReason
  /** It was imported with a CA that no member trusted yet, so the certificate never had a connection. */
  neverAccepted?: true
}

export interface IssuedLeaf {
  name: string
  kind: LeafKind
  /** Generation of its CA. */
  ca: number
  revision: number
  serial: string
  /** Another tool or a lost copy of `pki/` has issued it. */
  adopted?: true
  /** Present if a signer has signed it. */
  requested?: Requested
}

/** A finished bootstrap: etcd's cluster ID in hex, the token and the time (RFC 3339). */
export interface RecordedBootstrap {
  clusterId: string
  token: string
  formedAt: string
  /** Absent if an older release has written the record. */
  members?: RecordedMember[]
}

/** A member as the inventory had it, so that its host can be found after the inventory has changed. */
export interface RecordedMember extends Node {
  /**
   * Its address comes from etcd, or from a certificate that all members share. It may belong to another machine, so
   * commands show it, but never connect to it.
   */
  guessed?: true
  /**
   * The user has declared this member dead, as with `recover`. It is an error if its host returns with the old data.
   */
  gone?: true
}

/** A member of a removed cluster that may still run. */
export type FormerMember = RecordedMember & Pick<State['closed'][number], 'clusterId' | 'closedAt'>

export function firstState(cluster: string, { imported }: Pick<Authority, 'imported'> = {}): State {
  return {
    cluster,
    revision: 1,
    ca: { issues: 1, trusted: [1] },
    authorities: [{ generation: 1, revision: 1, ...(imported && { imported }) }],
    leaves: [],
    revoked: [],
    crl: 1,
    closed: [],
  }
}

/** The newest certificate of each name and kind that one of these CAs has signed. */
export function newestLeaves(state: State, generations: number[]): IssuedLeaf[] {
  const newest = new Map<string, IssuedLeaf>()
  for (const leaf of state.leaves) {
    if (generations.includes(leaf.ca)) newest.set(leafKey(leaf), leaf)
  }
  return [...newest.values()]
}

export function leafKey({ ca, kind, name }: Pick<IssuedLeaf, 'ca' | 'kind' | 'name'>): string {
  return `${ca}/${kind}/${name}`
}

/** Records the bootstrap. Returns undefined if it is already recorded, and throws if another cluster is. */
export function withBootstrap(state: State, bootstrap: RecordedBootstrap): State | undefined {
  if (state.formed?.clusterId === bootstrap.clusterId && state.formed.token === bootstrap.token) return undefined
  if (state.formed) {
    throw refusedError({
      message: `another cluster of this name was formed on ${state.formed.formedAt} (id ${state.formed.clusterId}), but the running cluster has id ${bootstrap.clusterId}`,
      next: 'use the pki/ directory that belongs to the running cluster',
    })
  }
  return { ...state, formed: bootstrap }
}

/** Records that the cluster was removed, or returns undefined if there is none. The `running` members may still run. */
export function withClosed(
  state: State,
  closedAt: string,
  running: readonly RecordedMember[] = state.formed?.members ?? [],
): State | undefined {
  const { formed, ...rest } = state
  if (formed === undefined) return undefined
  const { members: _, ...cluster } = formed
  const closed = { ...cluster, closedAt, ...(running.length === 0 ? {} : { members: [...running] }) }
  return { ...rest, closed: [...state.closed, closed] }
}

/** Adds members to an ended cluster, unless they are known as former members. Returns undefined if all are. */
export function withFormerMembers(
  state: State,
  clusterId: string,
  members: readonly RecordedMember[],
): State | undefined {
  const added = members.filter((member) => !formerMembers(state).some((known) => hasSamePeerAddress(known, member)))
  const ended = state.closed.findLast((cluster) => cluster.clusterId === clusterId)
  if (ended === undefined || added.length === 0) return undefined
  const withAdded = { ...ended, members: [...(ended.members ?? []), ...added] }
  return { ...state, closed: state.closed.map((cluster) => (cluster === ended ? withAdded : cluster)) }
}

/** Like `withClosed`, for a cluster that was given up during its bootstrap, so that `pki/` may not know it yet. */
export function withAbandoned(state: State, abandoned: State['closed'][number]): State | undefined {
  if (state.formed?.clusterId === abandoned.clusterId) return withClosed(state, abandoned.closedAt, abandoned.members)
  if (state.closed.some(({ clusterId }) => clusterId === abandoned.clusterId)) return undefined
  return { ...state, closed: [...state.closed, abandoned] }
}

/**
 * Records the current cluster's members, and drops them from removed clusters. Returns undefined if nothing changes.
 */
export function withRecordedMembers(state: State, members: readonly RecordedMember[]): State | undefined {
  const { formed } = state
  if (formed === undefined) return undefined
  const pruned = withoutFormerMembers(state, (formerMember) =>
    members.some((member) => hasSamePeerAddress(member, formerMember)),
  )
  if (JSON.stringify(formed.members) === JSON.stringify(members)) return pruned
  return { ...(pruned ?? state), formed: { ...formed, members: [...members] } }
}

/** Forgets the matching members of removed clusters. Returns undefined if there are none. */
export function withoutFormerMembers(state: State, isGone: (member: RecordedMember) => boolean): State | undefined {
  if (!formerMembers(state).some(isGone)) return undefined
  const closed = state.closed.map(({ members = [], ...cluster }) => {
    const others = members.filter((member) => !isGone(member))
    return { ...cluster, ...(others.length === 0 ? {} : { members: others }) }
  })
  return { ...state, closed }
}

export function formerMembers({ closed }: Pick<State, 'closed'>): FormerMember[] {
  return closed.flatMap(({ members = [], clusterId, closedAt }) =>
    members.map((member) => ({ ...member, clusterId, closedAt })),
  )
}

/** Hosts are compared by address, because a new host often gets the name of the old one. */
export function hasSamePeerAddress(one: Pick<RecordedMember, 'peer'>, other: Pick<RecordedMember, 'peer'>): boolean {
  return one.peer.address === other.peer.address && one.peer.port === other.peer.port
}

/**
 * Records a host that needs a cleanup, or returns undefined if it is recorded. An earlier host with the same name is
 * renamed to its address.
 */
export function withRemovedHost(state: State, cleanup: RemovedHost): State | undefined {
  const { left: before = [] } = state
  const { name, peer } = cleanup.node
  if (before.some(({ node, memberId }) => node.peer.address === peer.address && memberId === cleanup.memberId))
    return undefined
  const others = before
    .filter(({ node }) => node.peer.address !== peer.address)
    .map((each) => (each.node.name === name ? namedByAddress(each) : each))
  return { ...state, left: [...others, cleanup] }
}

export function namedByAddress<T extends Pick<RemovedHost, 'node'>>(cleanup: T): T {
  return { ...cleanup, node: { ...cleanup.node, name: cleanup.node.peer.address } }
}

/** Returns undefined if no host is recorded at this address. */
export function withoutRemovedHost(state: State, address: string): State | undefined {
  const { left = [], ...rest } = state
  const others = left.filter(({ node }) => node.peer.address !== address)
  if (others.length === left.length) return undefined
  return others.length === 0 ? rest : { ...rest, left: others }
}

export function stateText(state: State): string {
  return `${JSON.stringify({ version: pkiVersion, ...state }, undefined, 2)}\n`
}

export function parsePkiState(text: string, path: string, cluster: string): State {
  const stored = parse(text)
  if (stored?.cluster === undefined || !Number.isInteger(stored.version))
    throw refusedError({ message: `${path} is not a valid state file of a cluster` })
  if (stored.cluster !== cluster)
    throw refusedError({ message: `${path} belongs to the cluster "${stored.cluster}", not to "${cluster}"` })
  return migratePkiState(stored, path)
}

function parse(text: string): StoredPkiState | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as StoredPkiState) : undefined
  } catch {
    return undefined
  }
}
