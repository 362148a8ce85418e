import { refusedError } from '../base/errors.ts'
import { readFile, readdir, writeFile } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { makeDirectory } from '../base/make-directory.ts'
import type { Tls } from '../inventory/model.ts'
import type { Secret } from '../base/secret.ts'
import { refuseUnsafe } from './access.ts'
import { closeCaKey, type Passphrase } from './ca-key.ts'
import { makeCa, type KeyPair } from './ca.ts'
import { leavesOf } from './contents.ts'
import { makeCrl } from './crl.ts'
import type { Certificate } from './certificate.ts'
import { caFiles, clusterFolder, crlFile, leafFiles, load, loadCa, loadCrl, stateFile } from './files.ts'
import { hasCode, publish, sync, type Files } from './publish.ts'
import { withRevoked } from './revocations.ts'
import { firstState, readState, type Formed, type IssuedLeaf, type Revocation, type State } from './state.ts'
import { PkiStore, stateText, type CrlTimes } from './store.ts'

/** Opens the store of a cluster, or returns undefined if there is none. Refuses a directory that other users can access. */
export async function openPki(dir: string, cluster: string, passphrase?: Passphrase): Promise<PkiStore | undefined> {
  const folder = clusterFolder(dir, cluster)
  refuseUnsafe(resolve(dir), folder)
  const revisions = (await list(folder)).filter((entry) => /^\d+$/.test(entry)).map(Number)
  if (revisions.length === 0) return undefined
  const path = join(folder, String(Math.max(...revisions)), stateFile)
  return read(folder, readState(load(path), path, cluster), passphrase)
}

/** Creates the first CA and an empty CRL. The caller must check that the cluster has no CA yet. */
export async function createPki(
  dir: string,
  cluster: string,
  tls: Pick<Tls, 'key' | 'subject' | 'caYears' | 'leafDays'>,
  notBefore: Date,
  passphrase?: Passphrase,
): Promise<PkiStore> {
  const { key, subject, caYears: years } = tls
  const ca = (): Promise<KeyPair> => makeCa({ cluster, generation: 1, key, subject, notBefore, years })
  const nextUpdate = new Date(notBefore.getTime() + tls.leafDays * 86_400_000)
  return create(dir, ca, firstState(cluster), { thisUpdate: notBefore, nextUpdate }, passphrase)
}

/** The CA of another tool, with its revocations. */
export interface ImportedCa {
  ca: KeyPair
  revoked: readonly Revocation[]
}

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

async function create(
  dir: string,
  makeFirst: () => Promise<KeyPair>,
  state: State,
  times: CrlTimes,
  passphrase: Passphrase | undefined,
): Promise<PkiStore> {
  const folder = clusterFolder(dir, state.cluster)
  refuseUnsafe(dirname(folder), folder)
  await makeRoot(dirname(folder))
  const ca = await makeFirst()
  const key = await closeCaKey({ folder, revisions: [], passphrase }, ca.key)
  const revoked = state.revoked.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
  const crl = await makeCrl(ca, { ...times, revoked, number: 1 })
  const files = { ...caFiles({ ...ca, key }), [crlFile]: crl, [stateFile]: stateText(state) }
  if ((await publish(dirname(folder), basename(folder), within('1', files))) === 'taken') {
    throw refusedError({ message: `${folder} already exists: no second CA was created` })
  }
  return read(folder, state, passphrase)
}

function read(folder: string, state: State, passphrase: Passphrase | undefined): PkiStore {
  const authorities = new Map(
    state.authorities.map((ca) => [ca.generation, { ...ca, certificate: loadCa(folder, ca.revision) }]),
  )
  const contents = { state, authorities, leaves: leavesOf(folder, state), crl: loadCrl(folder, state.crl) }
  return new PkiStore(folder, contents, passphrase)
}

/** A cluster that another tool has set up: its CA, with its key unless that is lost, and the certificates that its members use. */
export interface AdoptedPki {
  ca: { certificate: Certificate; key: Secret | undefined }
  leaves: readonly (KeyPair & Pick<IssuedLeaf, 'name' | 'kind'>)[]
  formed: Formed
  revoked?: readonly Revocation[]
}

/**
 * Creates the store of an adopted cluster. If the key of its CA is lost, the store begins in the middle of a CA rotation: members trust both CAs
 * from their conversion on, and `rotate-certs --ca` continues from there.
 */
export async function createAdoptedPki(
  dir: string,
  cluster: string,
  tls: Pick<Tls, 'key' | 'subject' | 'caYears' | 'leafDays'>,
  { ca, leaves, formed, revoked = [] }: AdoptedPki,
  passphrase?: Passphrase,
): Promise<PkiStore> {
  const folder = clusterFolder(dir, cluster)
  refuseUnsafe(dirname(folder), folder)
  await makeRoot(dirname(folder))
  const notBefore = new Date()
  const closed = async ({ certificate, key }: KeyPair): Promise<KeyPair> => ({
    certificate,
    key: await closeCaKey({ folder, revisions: [], passphrase }, key),
  })
  const { key, subject, caYears: years } = tls
  const found = ca.key === undefined ? undefined : { certificate: ca.certificate, key: ca.key }
  const next =
    found === undefined ? await makeCa({ cluster, generation: 2, key, subject, notBefore, years }) : undefined
  const signer = found ?? next
  if (signer === undefined) throw new Error('one of the CAs has a key')
  const nextUpdate = new Date(notBefore.getTime() + tls.leafDays * 86_400_000)
  const entries = revoked.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
  const crl = await makeCrl(signer, { thisUpdate: notBefore, nextUpdate, revoked: entries, number: 1 })
  const issued = leaves.map(({ name, kind, certificate }): IssuedLeaf => {
    return { name, kind, ca: 1, revision: 1, serial: certificate.serial, adopted: true }
  })
  const first = firstState(cluster, { imported: true })
  const revision = next === undefined ? 1 : 2
  const state: State = {
    ...first,
    revision,
    leaves: issued,
    revoked: [...revoked],
    formed,
    ...(next !== undefined && {
      ca: { issues: 1, trusted: [1, 2] },
      authorities: [
        { generation: 1, revision: 1, imported: true, hasNoKey: true },
        { generation: 2, revision: 2 },
      ],
    }),
  }
  const files: Files = {
    ...(found === undefined ? { '1/ca.crt': ca.certificate.pem } : within('1', caFiles(await closed(found)))),
    ...within('1', Object.assign({}, ...leaves.map((leaf) => leafFiles(leaf, leaf))) as Files),
    ...(next === undefined ? {} : within('2', caFiles(await closed(next)))),
    [`1/${crlFile}`]: crl,
    [`${revision}/${stateFile}`]: stateText(state),
  }
  if ((await publish(dirname(folder), basename(folder), files)) === 'taken')
    throw refusedError({ message: `${folder} already exists: no second CA was created` })
  return read(folder, state, passphrase)
}

function within(folder: string, files: Files): Files {
  return Object.fromEntries(Object.entries(files).map(([path, content]) => [join(folder, path), content]))
}

/** The .gitignore keeps the private keys out of any Git repository around this directory. */
async function makeRoot(root: string): Promise<void> {
  const made = makeDirectory(root, 0o700)
  if (made !== undefined) await sync(dirname(made))
  const ignored = await readFile(join(root, '.gitignore'), 'utf8').catch(absent)
  if (!ignored) await writeFile(join(root, '.gitignore'), '*\n', { mode: 0o600 })
}

async function list(folder: string): Promise<string[]> {
  return (await readdir(folder).catch(absent)) ?? []
}

function absent(error: unknown): undefined {
  if (!hasCode(error, 'ENOENT')) throw error
}
