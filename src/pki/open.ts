import { basename, dirname } from 'node:path'

import { refusedError } from '#base/errors.ts'
import type { Signer, Tls } from '#inventory/model.ts'
import { leafKinds, makePeerCa, ownCaTitle } from './authorities.ts'
import { encryptedCaFiles, type Passphrase } from './ca-key.ts'
import { makeCa, type CaRequest, type KeyPair } from './ca.ts'
import { clusterFolder, crlFile, leafFiles, stateFile, type StorableCa } from './files.ts'
import { contentsOf, makeRootOf, newestState, within } from './folder.ts'
import { publish, type PkiFiles } from './publish.ts'
import { makeCrl } from './revocation/crl.ts'
import { withRevoked } from './revocation/revocations.ts'
import { isSignerOf, signerCas } from './signer/issuing-ca.ts'
import {
  firstState,
  stateText,
  type Authority,
  type RecordedBootstrap,
  type IssuedLeaf,
  type Revocation,
  type State,
} from './state.ts'
import { PkiStore, type CrlTimes } from './store.ts'

/**
 * Opens a cluster's store, which is the directory with its CAs, certificates and revocations. Returns undefined if it
 * has none. Refuses a directory that other users can access.
 *
 * Each change of a store adds a numbered subdirectory, a revision. CAs are numbered by generation: each CA rotation
 * adds one. `signer` is an external CA that signs some kinds of certificates; the store has no key for it.
 */
export async function openPki(
  dir: string,
  cluster: string,
  passphrase?: Passphrase,
  signer?: Signer,
): Promise<PkiStore | undefined> {
  const state = await newestState(dir, cluster)
  return state && read(clusterFolder(dir, cluster), state, passphrase, signer)
}

/** Creates the first CA and an empty CRL. The caller must check that the cluster has no CA yet. */
export async function createPki(
  dir: string,
  cluster: string,
  tls: Pick<Tls, 'key' | 'subject' | 'caYears' | 'leafDays'>,
  notBefore: Date,
  passphrase?: Passphrase,
  signer?: Signer,
): Promise<PkiStore> {
  const { key, subject, caYears: years } = tls
  const makeFirstCa = (): Promise<KeyPair> =>
    makeCa({ cluster, generation: 1, key, subject, notBefore, years, ...ownCaTitle(signer?.for) })
  const nextUpdate = new Date(notBefore.getTime() + tls.leafDays * 86_400_000)
  return create(dir, makeFirstCa, firstState(cluster), { thisUpdate: notBefore, nextUpdate }, passphrase, signer)
}

/** The CA of another tool, with its revocations. */
export interface ImportedCa {
  ca: KeyPair
  revoked: readonly Revocation[]
}

/** Like `createPki`, with the CA of another tool as the first one. */
export async function createPkiFrom(
  dir: string,
  cluster: string,
  { ca, revoked }: ImportedCa,
  times: CrlTimes,
  passphrase?: Passphrase,
): Promise<PkiStore> {
  const state = firstState(cluster, { imported: true })
  return create(dir, async () => ca, withRevoked(state, revoked) ?? state, times, passphrase)
}

/** Writes a new store, with revision 1 and the CAs of generation 1. */
async function create(
  dir: string,
  makeFirstCa: () => Promise<KeyPair>,
  initialState: State,
  times: CrlTimes,
  passphrase: Passphrase | undefined,
  signer?: Signer,
): Promise<PkiStore> {
  const signers = signerCas(signer)
  const state = {
    ...initialState,
    authorities: [...initialState.authorities, ...signers.map((ca) => authorityOf(ca, 1))],
  }
  const folder = clusterFolder(dir, state.cluster)
  makeRootOf(folder)
  const ca = await makeFirstCa()
  const caFiles = await encryptedCaFiles({ folder, places: [], passphrase }, [ca, ...signers])
  const revoked = state.revoked.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
  const crl = await makeCrl(ca, { ...times, revoked, number: 1 })
  const files = { ...caFiles, [crlFile]: crl, [stateFile]: stateText(state) }
  if ((await publish(dirname(folder), basename(folder), within('1', files), dirname(folder))) === 'taken') {
    throw refusedError({ message: `${folder} already exists: no second CA was created` })
  }
  return read(folder, state, passphrase, signer)
}

function read(folder: string, state: State, passphrase: Passphrase | undefined, signer?: Signer): PkiStore {
  return new PkiStore(folder, contentsOf(folder, state), passphrase, signer)
}

/** The entry of a CA in a new store, where each generation lies in the revision of the same number. */
function authorityOf({ kinds, isSigner }: Pick<Authority, 'kinds' | 'isSigner'>, generation: number): Authority {
  return { generation, revision: generation, ...(kinds && { kinds }), ...(isSigner && { isSigner }) }
}

/** The CAs of a cluster that another tool has set up, with their keys unless lost, and its members' certificates. */
export interface AdoptedPki {
  /** The main CA is the first. */
  cas: readonly StorableCa[]
  leaves: readonly (KeyPair & Pick<IssuedLeaf, 'name' | 'kind'>)[]
  /** The ID and the token of the running cluster. */
  formed: RecordedBootstrap
  revoked?: readonly Revocation[]
}

/**
 * Creates the store of a cluster that another tool has set up. If the key of one of its CAs is lost, that CA can issue
 * nothing more, so the store begins in the middle of a CA rotation: members trust the old and a new generation once
 * they are converted, and `rotate-certs --ca` continues from there.
 */
export async function createAdoptedPki(
  dir: string,
  cluster: string,
  tls: Pick<Tls, 'key' | 'subject' | 'caYears' | 'leafDays'>,
  { cas: adoptedCas, leaves, formed, revoked = [] }: AdoptedPki,
  passphrase?: Passphrase,
  signer?: Signer,
): Promise<PkiStore> {
  const folder = clusterFolder(dir, cluster)
  makeRootOf(folder)
  const notBefore = new Date()
  // The adopted CAs are generation 1. Generation 2 is created only if one of their keys is lost.
  const request = { cluster, generation: 2, key: tls.key, subject: tls.subject, notBefore, years: tls.caYears }
  const firstCas = await withSigner(adoptedCas, signer, { ...request, generation: 1 })
  const isKeyLost = firstCas.some(({ key, isSigner }) => key === undefined && isSigner !== true)
  const hasPeerCa = adoptedCas.some(({ kinds }) => kinds?.includes('peer')) && signer?.for.includes('peer') !== true
  const nextCas: AdoptedCa[] = isKeyLost
    ? [
        await makeCa({ ...request, ...ownCaTitle(signer?.for) }),
        ...(hasPeerCa ? [await makePeerCa(request)] : []),
        ...signerCas(signer),
      ]
    : []
  const crlSigner = nextCas[0] ?? firstCas[0]
  if (crlSigner?.key === undefined) throw new Error('one of the CAs has a key')
  const nextUpdate = new Date(notBefore.getTime() + tls.leafDays * 86_400_000)
  const revocations = revoked.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
  const crlContents = { thisUpdate: notBefore, nextUpdate, revoked: revocations, number: 1 }
  const crl = await makeCrl({ ...crlSigner, key: crlSigner.key }, crlContents)
  const issued = leaves.map(({ name, kind, certificate }): IssuedLeaf => {
    return { name, kind, ca: 1, revision: 1, serial: certificate.serial, adopted: true }
  })
  const revision = isKeyLost ? 2 : 1
  const state: State = {
    ...firstState(cluster),
    revision,
    leaves: issued,
    revoked: [...revoked],
    formed,
    // The generation that issues certificates, and those that members trust.
    ca: { issues: 1, trusted: isKeyLost ? [1, 2] : [1] },
    authorities: [
      ...firstCas.map((ca): Authority => {
        const { kinds, key } = ca
        if (!adoptedCas.includes(ca)) return authorityOf(ca, 1)
        return { generation: 1, revision: 1, imported: true, ...(kinds && { kinds }), ...(!key && { hasNoKey: true }) }
      }),
      ...nextCas.map((ca) => authorityOf(ca, 2)),
    ],
  }
  // `places` would list the CAs that are stored already.
  const keys = { folder, places: [], passphrase }
  // Each generation goes into the directory of its revision, and the state file into the newest one.
  const files: PkiFiles = {
    ...within('1', await encryptedCaFiles(keys, firstCas)),
    ...within('1', Object.assign({}, ...leaves.map((leaf) => leafFiles(leaf, leaf))) as PkiFiles),
    ...within('2', await encryptedCaFiles(keys, nextCas)),
    [`1/${crlFile}`]: crl,
    [`${revision}/${stateFile}`]: stateText(state),
  }
  if ((await publish(dirname(folder), basename(folder), files, dirname(folder))) === 'taken')
    throw refusedError({ message: `${folder} already exists: no second CA was created` })
  return read(folder, state, passphrase, signer)
}

type AdoptedCa = StorableCa & Pick<Authority, 'isSigner'>

/**
 * Returns the CAs of generation 1, normally just the adopted ones. But if the main CA has no key because it is the
 * inventory's external signer, it stays the signer, and a new CA of ours is added to sign the revocation list.
 */
async function withSigner(
  adoptedCas: readonly StorableCa[],
  signer: Signer | undefined,
  caRequest: CaRequest,
): Promise<readonly AdoptedCa[]> {
  const [main, ...others] = adoptedCas
  if (main === undefined || main.key !== undefined || !isSignerOf(signer, main.certificate)) return adoptedCas
  const kinds = leafKinds.filter((kind) => !others.some((ca) => ca.kinds?.includes(kind)))
  const signers = signerCas(signer).map((ca) => ({ ...ca, certificate: main.certificate, kinds }))
  return [await makeCa({ ...caRequest, ...ownCaTitle(kinds) }), ...others, ...signers]
}
