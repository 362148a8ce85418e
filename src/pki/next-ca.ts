import { DeployError, exitCode, refusedError, usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Signer } from '#inventory/model.ts'
import { authorityFor, hasPeerCa, hasSameLocation, makePeerCa, ownCaTitle } from './authorities.ts'
import { backdated } from './backdated.ts'
import { encryptedCaFiles, type CaKeys } from './ca-key.ts'
import { makeCa, type CaRequest, type KeyPair } from './ca.ts'
import { isSameCa } from './certificate.ts'
import type { Changed, Contents } from './contents.ts'
import type { StorableCa } from './files.ts'
import type { PkiFiles } from './publish.ts'
import { highestGeneration, importedTarget, nextGeneration, withNext } from './rotation.ts'
import { signerCas } from './signer/issuing-ca.ts'
import type { Authority } from './state.ts'

/** The next CA of a rotation is new or imported. The other properties describe the CAs that the rotation creates. */
export type NextCa = ({ from: 'new' } & OwnCa) | ({ from: 'imported' } & Partial<OwnCa>)

/** The key type, subject and validity of a CA that etcd-deploy creates. */
export type OwnCa = Omit<CaRequest, 'cluster' | 'generation'>

/**
 * Begins a CA rotation: the next CA is trusted in addition to the present one. CAs are numbered by generation. The
 * `result` is the generation of the next CA, also if a rotation is already in progress.
 *
 * No function of this file writes anything. Each returns the new contents of `pki/`, the directory with the CAs
 * (undefined if they stay the same), and the files to add to it.
 */
export async function beginRotation(
  contents: Contents,
  request: NextCa,
  keys: CaKeys,
  signer?: Signer,
): Promise<Changed<number>> {
  const next = nextGeneration(contents.state)
  if (next !== undefined) return { contents: undefined, files: {}, result: unlessOtherTarget(contents, next, request) }
  return withNextCa(contents, request, keys, signer)
}

/**
 * Adds the next generation of CAs to those that are trusted, and returns its number. A generation has a main CA, and
 * may also have a CA for peers and that of an external `signer`.
 */
export async function withNextCa(
  contents: Contents,
  request: NextCa,
  keys: CaKeys,
  signer?: Signer,
): Promise<Changed<number> & { contents: Contents }> {
  const { state } = contents
  const generation = request.from === 'imported' ? importedTarget(state) : freshGeneration(contents)
  if (generation === undefined) throw nothingImported(keys.folder)
  const caRequest = { ...defaultCa(), ...request, cluster: state.cluster, generation }
  const externalCas = signerCas(request.from === 'new' ? signer : undefined).map((ca) => ({ ...ca, generation }))
  const signerKinds = externalCas[0]?.kinds
  const mainCas =
    request.from === 'new' ? [{ ...(await makeCa({ ...caRequest, ...ownCaTitle(signerKinds) })), generation }] : []
  // If the peers have their own CA now, create one for the next generation too. Otherwise the peer port would admit
  // clients again.
  const lacksPeerCa = hasPeerCa(state.authorities, state.ca.issues) && !hasPeerCa(state.authorities, generation)
  const peerCas = lacksPeerCa && signerKinds?.includes('peer') !== true ? [await makePeerCa(caRequest)] : []
  const added = await addedCas(contents, [...mainCas, ...peerCas, ...externalCas], keys)
  const nextState = withNext(added.contents.state, generation)
  return { ...added, contents: { ...added.contents, state: nextState }, result: generation }
}

/**
 * Stores a CA of another tool as the target of the next rotation, and returns its generation. A CA that is already in
 * the store is not added again. The new certificate of a renewed CA replaces the old one, and all certificates that it
 * has signed stay valid.
 */
export async function importCa(contents: Contents, ca: KeyPair, keys: CaKeys): Promise<Changed<number>> {
  // The store has the CA of an external signer without its key. If the user imports it with the key, it counts as new.
  const authorities = contents.authorities.filter(({ isSigner }) => isSigner !== true)
  const { fingerprint, subject } = ca.certificate
  const identical = authorities.find(({ certificate }) => certificate.fingerprint === fingerprint)
  if (identical !== undefined)
    return { contents: withImportedTarget(contents, identical.generation), files: {}, result: identical.generation }
  // The store may have another certificate of the same CA, from before or after a renewal.
  const sameCa = authorities.find(({ certificate }) => isSameCa(certificate, ca.certificate))
  if (sameCa !== undefined) {
    const { certificate, revision: _, ...about } = sameCa
    // Keep the one that expires later, as the user may import the old certificate by mistake.
    if (ca.certificate.notAfter <= certificate.notAfter)
      return { contents: withImportedTarget(contents, about.generation), files: {}, result: about.generation }
    const renewed = await addedCas(contents, [{ ...about, ...ca }], keys)
    const result = about.generation
    return { ...renewed, contents: withImportedTarget(renewed.contents, result) ?? renewed.contents, result }
  }
  if (authorities.some(({ certificate }) => certificate.subject === subject)) {
    throw new DeployError({
      message: `${keys.folder} has another CA with the subject "${subject}"`,
      answered:
        'a verifier cannot distinguish two CAs with the same subject; a renewed one must keep its key and the bytes of its name',
      next: `import a CA with another subject, or let ${suggest`rotate-certs --ca`} create one`,
      exitCode: exitCode.usage,
    })
  }
  const generation = highestGeneration(contents.state) + 1
  const added = await addedCas(contents, [{ generation, imported: true, ...ca }], keys)
  return { ...added, contents: withImportedTarget(added.contents, generation), result: generation }
}

function defaultCa(): OwnCa {
  return { key: 'ecdsa-p256', subject: {}, years: 10, notBefore: backdated(Date.now()) }
}

/**
 * Makes this CA the target of the next rotation. Returns undefined if it is the target already, or trusted by the
 * hosts.
 */
function withImportedTarget(contents: Contents, generation: number): Contents | undefined {
  const { state } = contents
  if (state.importedTarget === generation || state.ca.trusted.includes(generation)) return undefined
  return { ...contents, state: { ...state, importedTarget: generation } }
}

export type AddedCa = Omit<Authority, 'revision'> & StorableCa

/** Adds CAs to the store. Each replaces an existing CA of the same generation that signs the same kinds. */
export async function addedCas(
  contents: Contents,
  cas: readonly AddedCa[],
  keys: CaKeys,
): Promise<{ contents: Contents; files: PkiFiles }> {
  const revision = contents.state.revision + 1
  const added = cas.map(({ key: _, ...ca }) => ({ ...ca, revision }))
  const others = contents.authorities.filter((other) => !added.some((ca) => hasSameLocation(ca, other)))
  const authorities = [...others, ...added].toSorted((one, other) => one.generation - other.generation)
  const state = { ...contents.state, authorities: authorities.map(({ certificate: _, chain: __, ...ca }) => ca) }
  return { contents: { ...contents, authorities, state }, files: await encryptedCaFiles(keys, cas) }
}

/**
 * The number for a new CA. It becomes part of the common name, so a number is skipped if an imported CA has that name.
 */
function freshGeneration({ state, authorities }: Contents): number {
  const taken = new Set(authorities.map(({ certificate }) => certificate.name.cn))
  let generation = highestGeneration(state) + 1
  while (taken.has(`etcd CA ${state.cluster} ${generation}`)) generation += 1
  return generation
}

/**
 * Returns `next`, the CA of the rotation in progress. Throws if the request asks for an imported CA and `next` is a new
 * one, or the reverse.
 */
function unlessOtherTarget({ state, authorities }: Contents, next: number, { from }: NextCa): number {
  if ((state.importedTarget === next) === (from === 'imported')) return next
  throw refusedError({
    message: `a rotation to the CA "${authorityFor(authorities, next)?.certificate.subject}" is in progress`,
    next: `finish it with ${suggest`rotate-certs --ca --continue`}, or roll it back with ${suggest`rotate-certs --ca --abort`}`,
  })
}

function nothingImported(folder: string): DeployError {
  return usageError(
    `${folder} has no imported CA to rotate to`,
    `import one first: ${suggest`certs import-ca --ca-cert FILE --ca-key FILE`}`,
  )
}
