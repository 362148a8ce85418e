import { basename, dirname } from 'node:path'

import { DeployError } from '#base/errors.ts'
import type { Signer } from '#inventory/model.ts'
import { authorityFor, kindsOf, leafKinds, ownCaTitle } from '../authorities.ts'
import { openCaKey, type CaKeys, type Passphrase } from '../ca-key.ts'
import { makeCa, type KeyPair } from '../ca.ts'
import { isSameCa, signedBy } from '../certificate.ts'
import type { Contents } from '../contents.ts'
import { clusterFolder, crlFile, leafFiles, stateFile } from '../files.ts'
import { contentsOf, makeRootOf, newestState, within } from '../folder.ts'
import { addedCas, withNextCa, type AddedCa, type OwnCa } from '../next-ca.ts'
import { publish, type PkiFiles } from '../publish.ts'
import { makeCrl } from '../revocation/crl.ts'
import { withRevoked } from '../revocation/revocations.ts'
import { isSignerOf, signerCas } from '../signer/issuing-ca.ts'
import {
  firstState,
  stateText,
  withClosed,
  type RecordedBootstrap,
  type IssuedLeaf,
  type PeerNameStage,
  type Revocation,
  type State,
} from '../state.ts'
import type { CrlTimes } from '../store.ts'
import { providedKeyOf, storedGeneration, type TrustedCas } from './generations.ts'

/** A certificate with its key, as read from a host. */
export type HeldLeaf = KeyPair & Pick<IssuedLeaf, 'name' | 'kind'>

/** What the hosts have of a lost `pki/`, the directory with the CAs and certificates of a cluster. */
export interface HostsPki {
  /** The sets of CAs that the hosts trust, the oldest first. Each CA rotation adds such a generation. */
  generations: readonly TrustedCas[]
  /** The generation that has signed most certificates of the members. */
  present: TrustedCas
  leaves: readonly HeldLeaf[]
  revoked: readonly Revocation[]
  /**
   * Whether peer certificates have a reserved common name (`issued`), and the peer port admits no other (`required`).
   */
  peerName: PeerNameStage | undefined
  /** The ID and the token of the running cluster. */
  formed: RecordedBootstrap
  /** The times of earlier takebacks, which are rebuilds like this one. */
  takenBack: readonly string[]
}

/** The input of `rebuildPki`. */
export interface Rebuild {
  hosts: HostsPki
  /** The CAs whose keys the user has provided. */
  given: readonly KeyPair[]
  /** The names in `tls.clients`. */
  clients: readonly string[]
  /** Describes the CAs to create. */
  newCa: OwnCa
  /**
   * Whether to create a new CA too, which the hosts will trust beside the present one until a rotation switches to it.
   */
  addsCa: boolean
  /** RFC 3339. */
  at: string
  crlTimes: CrlTimes
}

/** One change of `pki/`: the contents after it, and the files that it adds. */
interface Revision {
  contents: Contents
  files: PkiFiles
}

/**
 * Creates `pki/`, or updates an old one, so that it has the CAs, certificates and revocations of the hosts. Each change
 * of `pki/` is a numbered directory, a revision, with room for one generation of CAs; so each generation is added in
 * its own. Only the last revision changes which CAs are trusted.
 */
export async function rebuildPki(
  dir: string,
  cluster: string,
  request: Rebuild,
  passphrase?: Passphrase,
  signer?: Signer,
): Promise<void> {
  const { hosts, newCa, addsCa } = request
  const folder = clusterFolder(dir, cluster)
  const oldState = await newestState(dir, cluster)
  let contents = oldState === undefined ? emptyContents(cluster) : contentsOf(folder, oldState)
  const keys = { folder, places: contents.authorities, passphrase }
  const revisions: Revision[] = []
  const append = ({ contents: { state, ...rest }, files }: Revision): void => {
    contents = { ...rest, state: { ...state, revision: state.revision + 1, isTakingBack: true } }
    revisions.push({ contents, files })
  }
  const generationNumbers = new Map<TrustedCas, number>()
  for (const cas of hosts.generations) {
    const storedNumber = storedGeneration(cas, contents.authorities)
    const generation = storedNumber ?? numberFor(cas, contents)
    const added = await (storedNumber === undefined
      ? newAuthorities(cas, { ...newCa, cluster, generation }, request.given, signer)
      : updatedAuthorities(cas, contents, generation, request.given, keys))
    if (added.length > 0) append(await addedCas(contents, added, keys))
    generationNumbers.set(cas, generation)
  }
  const issuing = generationNumbers.get(hosts.present) ?? 0
  // A rotation leads from the first trusted generation to the last. So the issuing one goes first, unless it is the
  // newest, which is the goal of the rotation.
  const issuesFromNewest = !addsCa && hosts.present === hosts.generations.at(-1)
  const trusted = [...new Set([...(issuesFromNewest ? [] : [issuing]), ...generationNumbers.values()])]
  const merged = withHostsPki({ ...contents, state: { ...contents.state, ca: { issues: issuing, trusted } } }, request)
  const complete = addsCa ? await withNextCa(merged.contents, { from: 'new', ...newCa }, keys, signer) : merged
  append({
    contents: complete.contents,
    files: { ...merged.files, ...complete.files, ...(await interimCrl(complete, request)) },
  })
  await publishAll(folder, revisions, oldState === undefined)
}

function emptyContents(cluster: string): Contents {
  const state = { ...firstState(cluster), revision: 0, authorities: [] }
  return { state, authorities: [], leaves: new Map(), crl: new Uint8Array() }
}

/**
 * The generation number for CAs found on the hosts. It is at least the number in the CA's name, so that no later CA
 * gets the name of an earlier one.
 */
function numberFor({ client }: TrustedCas, { state }: Contents): number {
  const numberInName = Number(/^etcd CA \S+ (\d{1,4})$/.exec(client.name.cn ?? '')?.[1] ?? 1)
  return Math.max(numberInName, ...state.authorities.map(({ generation }) => generation + 1))
}

/**
 * The CAs of a generation that `pki/` lacks. The main one signs the revocation list, and is normally the CA of the
 * client certificates. If those come from an external CA (`signer`), which keeps its key, a new main CA is made.
 */
async function newAuthorities(
  cas: TrustedCas,
  caRequest: Parameters<typeof makeCa>[0],
  providedCas: readonly KeyPair[],
  signer: Signer | undefined,
): Promise<AddedCa[]> {
  const { generation } = caRequest
  const signerKinds = leafKinds.filter((kind) => isSignerOf(signer, cas[kind]))
  const adoptCa = (certificate: TrustedCas['client']): AddedCa => {
    const key = providedKeyOf(certificate, providedCas)
    return { generation, certificate, key, imported: true, ...(key === undefined && { hasNoKey: true }) }
  }
  const main = signerKinds.includes('client')
    ? { generation, ...(await makeCa({ ...caRequest, ...ownCaTitle(signerKinds) })) }
    : adoptCa(cas.client)
  const separateKinds = leafKinds.filter(
    (kind) => !signerKinds.includes(kind) && !isSameCa(cas[kind], main.certificate),
  )
  const [kind] = signerKinds
  return [
    main,
    ...separateKinds.map((each) => ({ ...adoptCa(cas[each]), kinds: [each] })),
    ...(kind === undefined
      ? []
      : signerCas(signer).map((ca) => ({ ...ca, generation, certificate: cas[kind], kinds: signerKinds }))),
  ]
}

/** The CAs of a stored generation that get a key which was lost, or a renewed certificate. */
async function updatedAuthorities(
  cas: TrustedCas,
  { authorities }: Contents,
  generation: number,
  providedCas: readonly KeyPair[],
  keys: CaKeys,
): Promise<AddedCa[]> {
  const updated: AddedCa[] = []
  for (const stored of authorities.filter((ca) => ca.generation === generation)) {
    const { hasNoKey, revision: _, ...ca } = stored
    const [caOnHosts = ca.certificate] = kindsOf(authorities, stored).map((kind) => cas[kind])
    const certificate = caOnHosts.notAfter > ca.certificate.notAfter ? caOnHosts : ca.certificate
    const providedKey = hasNoKey && providedKeyOf(certificate, providedCas)
    if (providedKey === undefined && certificate === ca.certificate) continue
    const key = hasNoKey === true || ca.isSigner === true ? providedKey : await openCaKey(keys, stored)
    updated.push({ ...ca, certificate, key, ...(hasNoKey && key === undefined && { hasNoKey }) })
  }
  return updated
}

/** Adds the hosts' certificates, revocations and cluster to the store: everything but the CAs. */
function withHostsPki(contents: Contents, { hosts, clients, at }: Rebuild): Revision {
  const { pause: _, ...before } = contents.state
  const revision = before.revision + 1
  const leaves = hosts.leaves.flatMap((leaf) => {
    const { name, kind, certificate } = leaf
    const entry: IssuedLeaf = {
      name,
      kind,
      ca: generationOf(leaf, contents),
      revision,
      serial: certificate.serial,
      adopted: true,
    }
    const isStored = before.leaves.some(
      (each) => each.serial === entry.serial && each.ca === entry.ca && each.name === name && each.kind === kind,
    )
    return isStored ? [] : [{ entry, files: leafFiles(leaf, leaf) }]
  })
  // Mark our CAs as `imported`, which means that they may have signed certificates unknown to this `pki/`. Those that
  // the lost copy has issued can then be revoked by their serial numbers.
  const authorities = contents.authorities.map((ca) =>
    before.ca.trusted.includes(ca.generation) && ca.isSigner !== true ? { ...ca, imported: true as const } : ca,
  )
  // Never loosen the peer port: once the reserved common name is required, it stays required.
  const peerName = before.peerName === 'required' ? before.peerName : (hosts.peerName ?? before.peerName)
  // The serial numbers that the old copy of `pki/` has issued or revoked.
  const knownSerials = new Set([...before.leaves, ...before.revoked].map(({ serial }) => serial))
  // Hosts know revoked certificates only by their serial numbers, so an unknown one may belong to any client. All
  // clients are then `withheld`: they get no new certificate until the user issues one.
  const hasUnknownRevocation = hosts.revoked.some(({ serial }) => !knownSerials.has(serial))
  const state: State = {
    ...withCluster(withRevoked(before, hosts.revoked) ?? before, hosts.formed),
    authorities: authorities.map(({ certificate: __, chain: ___, ...ca }) => ca),
    leaves: [...before.leaves, ...leaves.map(({ entry }) => entry)],
    ...(peerName && { peerName }),
    ...(hasUnknownRevocation && { withheld: [...new Set([...(before.withheld ?? []), ...clients])] }),
    crl: revision,
    takenBack: [...new Set([...(before.takenBack ?? []), ...hosts.takenBack, at])],
  }
  return {
    contents: { ...contents, authorities, state },
    files: Object.fromEntries(leaves.flatMap(({ files }) => Object.entries(files))),
  }
}

/**
 * The generation under which a certificate is stored: that of its issuer. If the issuing generation has no key, all go
 * there, so that a member keeps the certificate that it got in an interrupted rotation.
 */
function generationOf({ kind, certificate }: HeldLeaf, { state: { ca }, authorities }: Contents): number {
  if (authorityFor(authorities, ca.issues, kind)?.hasNoKey === true) return ca.issues
  const isIssuer = (generation: number): boolean => {
    const issuer = authorityFor(authorities, generation, kind)
    return issuer !== undefined && signedBy(certificate, issuer.certificate)
  }
  return [ca.issues, ...ca.trusted].find(isIssuer) ?? ca.issues
}

/**
 * Records the hosts' cluster as the current one. An old `pki/` may record another ID, if the cluster has been restored
 * since.
 */
function withCluster(state: State, bootstrap: RecordedBootstrap): State {
  if (state.formed?.clusterId === bootstrap.clusterId) return state
  return { ...(withClosed(state, bootstrap.formedAt, []) ?? state), formed: bootstrap }
}

/**
 * A CRL signed by a throwaway CA, because every store needs a list even while it has no CA key. etcd checks only the
 * serial numbers, not the signature.
 */
async function interimCrl({ contents: { state } }: Revision, { newCa, crlTimes }: Rebuild): Promise<PkiFiles> {
  const ca = await makeCa({ ...newCa, cluster: state.cluster, generation: 0, ...ownCaTitle(leafKinds) })
  const revoked = state.revoked.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
  return { [crlFile]: await makeCrl(ca, { ...crlTimes, revoked, number: state.crl }) }
}

/** Publishes the revisions. A new store is published as a whole, as it is valid only with its last revision. */
async function publishAll(folder: string, revisions: readonly Revision[], isNew: boolean): Promise<void> {
  const folders = revisions.map(({ contents: { state }, files }) => ({
    name: String(state.revision),
    files: { ...files, [stateFile]: stateText(state) },
  }))
  if (isNew) makeRootOf(folder)
  const allFiles = Object.fromEntries(folders.flatMap(({ name, files }) => Object.entries(within(name, files))))
  for (const { name, files } of isNew ? [{ name: basename(folder), files: allFiles }] : folders)
    if ((await publish(isNew ? dirname(folder) : folder, name, files, dirname(folder))) === 'taken')
      throw new DeployError({
        message: `another run has changed ${folder} since this one read it`,
        next: 'run the same command again',
      })
}
