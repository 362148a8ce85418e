import type { Cluster, NodeName } from '#inventory/model.ts'
import { memberList } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { holderName, hostAdminName, isUsersClient, ownClient } from '#pki/own-client.ts'
import { stillValid } from '#pki/previous-certificates.ts'
import type { IssuedLeaf } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { memberLeafName, sharedLeafName } from './certificate-names.ts'
import { heldSerials } from './held-certificates.ts'

/** The valid certificates of members and admins that must not stay valid. */
export interface UnwantedKeys {
  /** No member needs them, so they can be revoked now. */
  unused: IssuedLeaf[]
  /** A former host has their keys, but a member still needs them. */
  inUse: IssuedLeaf[]
  /** A former host has their keys, but only the user knows whether a client uses them too. */
  foreign: IssuedLeaf[]
}

/**
 * Finds the certificates that were replaced, or whose host has left. `joining` names the nodes outside `cluster` that are
 * becoming members. Finds none if the member list is unknown, or while a member still runs with another tool's files.
 */
export function unwantedKeys(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
  joining: readonly NodeName[] = [],
): UnwantedKeys {
  const members = memberList(observed)
  // `found`: the host has a member that another tool has set up.
  const isAdopting = reachedHosts(observed).some(([, host]) => host.found !== undefined)
  if (cluster.tls.mode === 'off' || members === undefined || isAdopting) return { unused: [], inUse: [], foreign: [] }
  const recorded = store.records.formed?.members ?? []
  const memberNames = new Set([...[...cluster.nodes, ...members, ...recorded].map(({ name }) => name), ...joining])
  const revoked = new Set(store.revoked.map(({ serial }) => serial))
  const valid = store.issued.filter(
    (leaf) => !isUsersClient(leaf) && store.trusted.includes(leaf.ca) && !revoked.has(leaf.serial),
  )
  const needed = neededSerials(cluster, store, observed, { valid, memberNames })
  // Whether a host that is no longer in the cluster may have the certificate's key.
  const isLeftBehind = (leaf: IssuedLeaf): boolean =>
    store.records.leftBehind.includes(leaf.serial) ||
    (leaf.kind !== 'client' && !isShared(leaf) && !memberNames.has(leaf.name))
  const unneeded = stillValid(
    store,
    valid.filter(({ serial }) => !needed.has(serial)),
    new Date(),
  )
  const ofOtherTool = unneeded.filter((leaf) => isFromOtherTool(store, leaf) && isLeftBehind(leaf))
  // If another tool gave one certificate to several hosts, clients often use it too.
  const foreign = ofOtherTool.filter(
    (leaf) => leaf.kind === 'client' || valid.some(({ name, serial }) => serial === leaf.serial && name !== leaf.name),
  )
  // A host may leave during the last stage of a CA rotation, while members still accept its certificates of the old CA.
  const ofOutgoingCa = store.issued.filter(
    (leaf) =>
      store.isOutgoing(leaf.ca) &&
      store.records.leftBehind.includes(leaf.serial) &&
      !revoked.has(leaf.serial) &&
      !needed.has(leaf.serial) &&
      !isFromOtherTool(store, leaf),
  )
  const revocable = unneeded.filter(
    (leaf) => !isFromOtherTool(store, leaf) || (isLeftBehind(leaf) && !foreign.includes(leaf)),
  )
  return {
    unused: [...revocable, ...ofOutgoingCa],
    inUse: valid.filter((leaf) => needed.has(leaf.serial) && isLeftBehind(leaf)),
    foreign,
  }
}

/** The certificates that the hosts have or will get, and all that a host may have if it could not be read. */
function neededSerials(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
  { valid, memberNames }: { valid: readonly IssuedLeaf[]; memberNames: ReadonlySet<string> },
): Set<string> {
  const names = cluster.nodes.map(({ name }) => name)
  const wanted = new Set([ownClient, ...names.flatMap((name) => [memberLeafName(cluster, name), hostAdminName(name)])])
  // The newest certificate from each trusted CA stays valid, not only that from the CA that signs now (`generation`),
  // because a rotation may return to the other CA. The exception is one whose key a former host has.
  const newest = valid.filter(
    ({ name, kind, ca, serial }) =>
      wanted.has(name) &&
      store.leaf(name, kind, ca)?.serial === serial &&
      (ca === store.generation || !store.records.leftBehind.includes(serial)),
  )
  const installed = names.flatMap((name) => {
    const host = reached(observed, name)
    return host === undefined ? [] : heldSerials(cluster, host)
  })
  const unread = [...memberNames].filter((name) => !names.includes(name) || reached(observed, name) === undefined)
  const maybeInstalled = valid.filter(
    (leaf) => unread.includes(holderName(leaf)) || (unread.length > 0 && isShared(leaf)),
  )
  return new Set([...installed, ...[...newest, ...maybeInstalled].map(({ serial }) => serial)])
}

function isShared({ name }: IssuedLeaf): boolean {
  return name === sharedLeafName
}

/**
 * Whether another tool issued the certificate. `adopted` alone does not show that: a `pki/` that was rebuilt from the
 * hosts marks our own certificates too. So check the name of the CA.
 */
function isFromOtherTool(store: PkiStore, { adopted, ca, kind }: IssuedLeaf): boolean {
  return adopted === true && store.ca(ca, kind).name.cn?.startsWith('etcd CA ') !== true
}
