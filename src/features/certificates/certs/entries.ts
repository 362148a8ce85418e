import { kindsOf } from '#pki/authorities.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { bundleKinds, type CertificateEntry, type ObservedCertificate, type Use } from './entry.ts'

/** Lists the certificates of all CAs, members and clients. With `issued`, it lists replaced certificates too. */
export function certificateEntries(
  store: PkiStore,
  observed: readonly ObservedCertificate[] = [],
  issued: readonly StoredLeaf[] = [],
): CertificateEntry[] {
  return [...authorityEntries(store, observed), ...leafEntries(store, observed, issued)]
}

/** Lists the CAs of `pki/`, then other CAs that hosts trust. */
function authorityEntries(store: PkiStore, observed: readonly ObservedCertificate[]): CertificateEntry[] {
  const onHosts = observed.filter(({ use }) => use === 'CA')
  const files = new Map(onHosts.map(({ host, name }) => [`${host} ${name}`, { host, name }]))
  const ours = store.authorities.map((ca): CertificateEntry => {
    const { generation, certificate } = ca
    const kinds = kindsOf(store.authorities, ca)
    const trusted = store.trusted.includes(generation)
    // One signer can serve several generations.
    const isKept =
      !trusted &&
      store.trusted.some((other) => store.signerCa(other)?.certificate.fingerprint === certificate.fingerprint)
    const copies = isKept ? [] : onHosts.filter((each) => each.certificate.fingerprint === certificate.fingerprint)
    const isImportedTarget = generation === store.importedTarget
    const missing = [...files.values()].filter(
      ({ host, name }) =>
        kinds.some((kind) => bundleKinds[name] === kind) &&
        !copies.some((each) => each.host === host && each.name === name),
    )
    return {
      use: 'CA',
      name: ca.kinds === undefined ? String(generation) : `${generation} (${kinds.join(', ')})`,
      state:
        generation === store.generation ? 'issuing' : trusted ? 'trusted' : isImportedTarget ? 'imported' : 'former',
      generation,
      inPki: certificate,
      seen: copies,
      mismatches: trusted
        ? missing.map(({ host, name }) => `${host} does not trust it (${name})`)
        : copies.map(({ host, name }) => `${host} trusts it (${name}), pki/ does not`),
    }
  })
  const known = new Set(store.authorities.map(({ certificate }) => certificate.fingerprint))
  const unknown = Map.groupBy(
    onHosts.filter(({ certificate }) => !known.has(certificate.fingerprint)),
    ({ certificate }) => certificate.fingerprint,
  )
  const others = [...unknown.values()].map((copies): CertificateEntry => ({
    use: 'CA',
    name: '',
    state: 'unknown',
    seen: copies,
    mismatches: copies.map(({ host, name }) => `${host} trusts it (${name}), but it is not in pki/`),
  }))
  return [...ours, ...others]
}

/** Lists the certificates of members, then those of clients, by name. */
function leafEntries(
  store: PkiStore,
  observed: readonly ObservedCertificate[],
  issued: readonly StoredLeaf[],
): CertificateEntry[] {
  const key = ({ use, name }: { use: Use; name: string }): string => `${use}/${name}`
  const current = currentLeaves(store)
  const leaves = observed.filter(({ use }) => use !== 'CA')
  const copiesOf = Map.groupBy(leaves, key)
  const inPki = current.map((leaf): CertificateEntry => {
    const copies = copiesOf.get(key({ use: leaf.kind, name: leaf.name })) ?? []
    return {
      ...entryOf(store, leaf),
      seen: copies,
      mismatches: copies.flatMap((each) => mismatch(store, leaf, each, copies)),
    }
  })
  const known = new Set(inPki.map(key))
  const onHosts = [...copiesOf].flatMap(([id, copies]): CertificateEntry[] => {
    const [first] = copies
    if (known.has(id) || first === undefined) return []
    const { use, name } = first
    const mismatches = copies.map(({ host, certificate }) => `${host} has serial ${certificate.serial}, pki/ has none`)
    return [{ use, name, state: 'unknown', seen: copies, mismatches }]
  })
  const replaced = issued.filter(({ serial }) => !current.some((leaf) => leaf.serial === serial))
  const old = replaced.map((leaf): CertificateEntry => {
    const entry = entryOf(store, leaf)
    return { ...entry, state: entry.state === 'revoked' ? 'revoked' : 'former' }
  })
  return [...inPki, ...onHosts, ...old].toSorted(byUseAndName)
}

/**
 * Finds the current certificate of each name and kind. During a CA rotation, this is one of the CA that issues new
 * certificates, or else one of the other trusted CA.
 */
function currentLeaves(store: PkiStore): StoredLeaf[] {
  const current = new Map<string, StoredLeaf>()
  for (const ca of [...store.trusted.filter((each) => each !== store.generation), store.generation]) {
    for (const { name, kind } of store.issued) {
      const leaf = store.leaf(name, kind, ca)
      if (leaf !== undefined) current.set(`${kind}/${name}`, leaf)
    }
  }
  return [...current.values()]
}

function entryOf(store: PkiStore, { name, kind, ca, serial, certificate }: StoredLeaf): CertificateEntry {
  const state = store.isRevoked(serial) ? 'revoked' : 'current'
  return { use: kind, name, state, generation: ca, inPki: certificate, seen: [], mismatches: [] }
}

function mismatch(
  store: PkiStore,
  leaf: StoredLeaf,
  { host, where, certificate }: ObservedCertificate,
  copies: readonly ObservedCertificate[],
): string[] {
  const { serial, fingerprint } = certificate
  const file = copies.find((each) => each.host === host && each.where === 'disk')
  // The member serves the file on its disk: report a difference once.
  if (where === 'served' && file?.certificate.fingerprint === fingerprint) return []
  if (fingerprint === leaf.certificate.fingerprint) {
    return where === 'served' && file !== undefined
      ? [`${host} serves it, but has serial ${file.certificate.serial} on its disk`]
      : []
  }
  const holder = where === 'served' ? `${host} serves` : `the disk of ${host} has`
  const found = store.knows(serial) ? `the old serial ${serial}` : `serial ${serial}, which is not in pki/`
  return [`${holder} ${found}`]
}

const order: Use[] = ['CA', 'server', 'peer', 'client']

function byUseAndName(one: CertificateEntry, other: CertificateEntry): number {
  const member = ({ use }: CertificateEntry): number => (use === 'client' ? 1 : 0)
  return (
    member(one) - member(other) ||
    one.name.localeCompare(other.name) ||
    order.indexOf(one.use) - order.indexOf(other.use)
  )
}
