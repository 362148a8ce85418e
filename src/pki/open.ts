import { refusedError } from '../base/errors.ts'
import { readFile, readdir, writeFile } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { makeDirectory } from '../base/make-directory.ts'
import type { Tls } from '../inventory/model.ts'
import { refuseUnsafe } from './access.ts'
import { makePeerCa } from './authorities.ts'
import { closedCaFiles, type Passphrase } from './ca-key.ts'
import { makeCa, type KeyPair } from './ca.ts'
import { leavesOf } from './contents.ts'
import { makeCrl } from './crl.ts'
import { clusterFolder, crlFile, leafFiles, load, loadCa, loadCrl, stateFile, type StorableCa } from './files.ts'
import { hasCode, publish, sync, type Files } from './publish.ts'
import { withRevoked } from './revocations.ts'
import {
  firstState,
  readState,
  stateText,
  type Authority,
  type Formed,
  type IssuedLeaf,
  type Revocation,
  type State,
} from './state.ts'
import { PkiStore, type CrlTimes } from './store.ts'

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
  const caFiles = await closedCaFiles({ folder, places: [], passphrase }, [ca])
  const revoked = state.revoked.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
  const crl = await makeCrl(ca, { ...times, revoked, number: 1 })
  const files = { ...caFiles, [crlFile]: crl, [stateFile]: stateText(state) }
  if ((await publish(dirname(folder), basename(folder), within('1', files))) === 'taken') {
    throw refusedError({ message: `${folder} already exists: no second CA was created` })
  }
  return read(folder, state, passphrase)
}

function read(folder: string, state: State, passphrase: Passphrase | undefined): PkiStore {
  const authorities = state.authorities.map((ca) => ({ ...ca, certificate: loadCa(folder, ca) }))
  const contents = { state, authorities, leaves: leavesOf(folder, state), crl: loadCrl(folder, state.crl) }
  return new PkiStore(folder, contents, passphrase)
}

/** A cluster that another tool has set up: its CAs, with their keys unless those are lost, and the certificates that its members use. */
export interface AdoptedPki {
  /** The main CA is the first. */
  cas: readonly StorableCa[]
  leaves: readonly (KeyPair & Pick<IssuedLeaf, 'name' | 'kind'>)[]
  formed: Formed
  revoked?: readonly Revocation[]
}

/**
 * Creates the store of an adopted cluster. If the key of a CA is lost, the store begins in the middle of a CA rotation: members trust both
 * generations from their conversion on, and `rotate-certs --ca` continues from there.
 */
export async function createAdoptedPki(
  dir: string,
  cluster: string,
  tls: Pick<Tls, 'key' | 'subject' | 'caYears' | 'leafDays'>,
  { cas, leaves, formed, revoked = [] }: AdoptedPki,
  passphrase?: Passphrase,
): Promise<PkiStore> {
  const folder = clusterFolder(dir, cluster)
  refuseUnsafe(dirname(folder), folder)
  await makeRoot(dirname(folder))
  const notBefore = new Date()
  const request = { cluster, generation: 2, key: tls.key, subject: tls.subject, notBefore, years: tls.caYears }
  const isLost = cas.some(({ key }) => key === undefined)
  const hasPeerCa = cas.some(({ kinds }) => kinds?.includes('peer'))
  const next: StorableCa[] = isLost ? [await makeCa(request), ...(hasPeerCa ? [await makePeerCa(request)] : [])] : []
  const signer = next[0] ?? cas[0]
  if (signer?.key === undefined) throw new Error('one of the CAs has a key')
  const nextUpdate = new Date(notBefore.getTime() + tls.leafDays * 86_400_000)
  const entries = revoked.map((each) => ({ ...each, revokedAt: new Date(each.revokedAt) }))
  const list = { thisUpdate: notBefore, nextUpdate, revoked: entries, number: 1 }
  const crl = await makeCrl({ ...signer, key: signer.key }, list)
  const issued = leaves.map(({ name, kind, certificate }): IssuedLeaf => {
    return { name, kind, ca: 1, revision: 1, serial: certificate.serial, adopted: true }
  })
  const revision = isLost ? 2 : 1
  const state: State = {
    ...firstState(cluster),
    revision,
    leaves: issued,
    revoked: [...revoked],
    formed,
    ca: { issues: 1, trusted: isLost ? [1, 2] : [1] },
    authorities: [
      ...cas.map(({ kinds, key }): Authority => {
        return { generation: 1, revision: 1, imported: true, ...(kinds && { kinds }), ...(!key && { hasNoKey: true }) }
      }),
      ...next.map(({ kinds }) => ({ generation: 2, revision: 2, ...(kinds && { kinds }) })),
    ],
  }
  const keys = { folder, places: [], passphrase }
  const files: Files = {
    ...within('1', await closedCaFiles(keys, cas)),
    ...within('1', Object.assign({}, ...leaves.map((leaf) => leafFiles(leaf, leaf))) as Files),
    ...within('2', await closedCaFiles(keys, next)),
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
