import type { Cluster } from '#inventory/model.ts'
import { kindsOf } from '#pki/authorities.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { stillValid } from '#pki/previous-certificates.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { bundleKinds, type CertificateEntry, type ObservedCertificate, type Use } from './entry.ts'
import { isOfPresentHost } from './present-hosts.ts'

/**
 * Returns the rows of `certs list`: each certificate of a CA, member or client in `pki/`, compared with the copies that
 * were `observed` on the hosts. With `all`, also replaced ones that are no longer valid.
 */
export function certificateEntries(
  cluster: Cluster,
  store: PkiStore,
  observed: readonly ObservedCertificate[] = [],
  { all = false, now = new Date() }: { all?: boolean; now?: Date } = {},
): CertificateEntry[] {
  return [...authorityEntries(store, observed), ...leafEntries(cluster, store, observed, { all, now })]
}

/**
 * Lists the CAs of `pki/`, then other CAs that hosts trust. Each rotation of the CAs begins a new, numbered generation.
 */
function authorityEntries(store: PkiStore, observed: readonly ObservedCertificate[]): CertificateEntry[] {
  const casOnHosts = observed.filter(({ use }) => use === 'CA')
  const bundleFiles = new Map(casOnHosts.map(({ host, name }) => [`${host} ${name}`, { host, name }]))
  const storedEntries = store.authorities.map((ca): CertificateEntry => {
    const { generation, certificate } = ca
    const kinds = kindsOf(store.authorities, ca)
    const isTrusted = store.trusted.includes(generation)
    // With an external CA (a signer), several generations can have the same certificate. The hosts' copies of it then
    // count only for the trusted generation.
    const belongsToTrustedGeneration =
      !isTrusted &&
      store.trusted.some((other) => store.signerCa(other)?.certificate.fingerprint === certificate.fingerprint)
    const copies = belongsToTrustedGeneration
      ? []
      : casOnHosts.filter((each) => each.certificate.fingerprint === certificate.fingerprint)
    // An imported CA to which a rotation could lead.
    const isImportedTarget = generation === store.importedTarget
    // The CA bundles on the hosts that are for this CA's kinds of certificates, but do not contain it.
    const bundlesWithoutIt = [...bundleFiles.values()].filter(
      ({ host, name }) =>
        kinds.some((kind) => bundleKinds[name] === kind) &&
        !copies.some((each) => each.host === host && each.name === name),
    )
    return {
      use: 'CA',
      name: ca.kinds === undefined ? String(generation) : `${generation} (${kinds.join(', ')})`,
      state:
        generation === store.generation ? 'issuing' : isTrusted ? 'trusted' : isImportedTarget ? 'imported' : 'former',
      generation,
      inPki: certificate,
      seen: copies,
      mismatches: isTrusted
        ? bundlesWithoutIt.map(({ host, name }) => `${host} does not trust it (${name})`)
        : copies.map(({ host, name }) => `${host} trusts it (${name}), pki/ does not`),
    }
  })
  const storedFingerprints = new Set(store.authorities.map(({ certificate }) => certificate.fingerprint))
  const unknownCopies = Map.groupBy(
    casOnHosts.filter(({ certificate }) => !storedFingerprints.has(certificate.fingerprint)),
    ({ certificate }) => certificate.fingerprint,
  )
  const unknownEntries = [...unknownCopies.values()].map((copies): CertificateEntry => ({
    use: 'CA',
    name: '',
    state: 'unknown',
    seen: copies,
    mismatches: copies.map(({ host, name }) => `${host} trusts it (${name}), but it is not in pki/`),
  }))
  return [...storedEntries, ...unknownEntries]
}

/** Lists the certificates of members, then those of clients, by name. */
function leafEntries(
  cluster: Cluster,
  store: PkiStore,
  observed: readonly ObservedCertificate[],
  { all, now }: { all: boolean; now: Date },
): CertificateEntry[] {
  const key = ({ use, name }: { use: Use; name: string }): string => `${use}/${name}`
  const currentInPki = currentLeaves(store).filter((leaf) => isUsersClient(leaf) || isOfPresentHost(cluster, leaf))
  const leavesOnHosts = observed.filter(({ use }) => use !== 'CA')
  const copiesOf = Map.groupBy(leavesOnHosts, key)
  const currentEntries = currentInPki.map((leaf): CertificateEntry => {
    const copies = copiesOf.get(key({ use: leaf.kind, name: leaf.name })) ?? []
    return {
      ...entryOf(store, leaf),
      seen: copies,
      mismatches: copies.flatMap((each) => mismatch(store, leaf, each, copies)),
    }
  })
  const keysInPki = new Set(currentEntries.map(key))
  const unknownEntries = [...copiesOf].flatMap(([id, copies]): CertificateEntry[] => {
    const [first] = copies
    if (keysInPki.has(id) || first === undefined) return []
    const { use, name } = first
    const mismatches = copies.map(({ host, certificate }) => `${host} has serial ${certificate.serial}, pki/ has none`)
    return [{ use, name, state: 'unknown', seen: copies, mismatches }]
  })
  const replaced = store.issued.filter(({ serial }) => !currentInPki.some((leaf) => leaf.serial === serial))
  const replacedButValid = new Set(stillValid(store, replaced, now))
  const replacedEntries = (all ? replaced : [...replacedButValid]).map((leaf): CertificateEntry => {
    const entry = entryOf(store, store.load(leaf))
    return {
      ...entry,
      state: entry.state === 'revoked' ? 'revoked' : replacedButValid.has(leaf) ? 'previous' : 'former',
    }
  })
  return [...currentEntries, ...unknownEntries, ...replacedEntries].toSorted(byUseAndName)
}

/**
 * Finds the current certificate of each name and kind. During a CA rotation, this is one of the CA that issues new
 * certificates, or else one of the other trusted CA.
 */
function currentLeaves(store: PkiStore): StoredLeaf[] {
  const current = new Map<string, StoredLeaf>()
  // The issuing generation comes last, so that its certificates overwrite the others.
  for (const generation of [...store.trusted.filter((each) => each !== store.generation), store.generation]) {
    for (const { name, kind } of store.issued) {
      const leaf = store.leaf(name, kind, generation)
      if (leaf !== undefined) current.set(`${kind}/${name}`, leaf)
    }
  }
  return [...current.values()]
}

function entryOf(store: PkiStore, { name, kind, ca, serial, certificate }: StoredLeaf): CertificateEntry {
  const state = store.isRevoked(serial) ? 'revoked' : 'current'
  return { use: kind, name, state, generation: ca, inPki: certificate, seen: [], mismatches: [] }
}

/** Describes how one copy on a host differs from the certificate in `pki/`. Empty if it does not. */
function mismatch(
  store: PkiStore,
  leaf: StoredLeaf,
  { host, where, certificate }: ObservedCertificate,
  copies: readonly ObservedCertificate[],
): string[] {
  const { serial, fingerprint } = certificate
  const copyOnDisk = copies.find((each) => each.host === host && each.where === 'disk')
  // If the member serves the file on its disk, report a difference only for that file.
  if (where === 'served' && copyOnDisk?.certificate.fingerprint === fingerprint) return []
  if (fingerprint === leaf.certificate.fingerprint) {
    return where === 'served' && copyOnDisk !== undefined
      ? [`${host} serves it, but has serial ${copyOnDisk.certificate.serial} on its disk`]
      : []
  }
  const holder = where === 'served' ? `${host} serves` : `the disk of ${host} has`
  const serialText = store.knows(serial) ? `the old serial ${serial}` : `serial ${serial}, which is not in pki/`
  return [`${holder} ${serialText}`]
}

const order: Use[] = ['CA', 'server', 'peer', 'client']

function byUseAndName(one: CertificateEntry, other: CertificateEntry): number {
  const clientsLast = ({ use }: CertificateEntry): number => (use === 'client' ? 1 : 0)
  return (
    clientsLast(one) - clientsLast(other) ||
    one.name.localeCompare(other.name) ||
    order.indexOf(one.use) - order.indexOf(other.use)
  )
}
