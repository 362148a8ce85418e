import { DeployError, exitCode, refusedError, usageError } from '../base/errors.ts'
import { closeCaKey, type CaKeys } from './ca-key.ts'
import { makeCa, type CaRequest, type KeyPair } from './ca.ts'
import { isSameCa } from './certificate.ts'
import type { Changed, Contents } from './contents.ts'
import { caFiles } from './files.ts'
import { highestGeneration, importedTarget, nextGeneration, withNext } from './rotation.ts'
import type { Authority } from './state.ts'

/** The next CA of a rotation: a new or an imported one. */
export type NextCa = ({ from: 'new' } & Omit<CaRequest, 'cluster' | 'generation'>) | { from: 'imported' }

/** Starts to trust the next CA in addition to the present one. If a rotation is already in progress, returns its CA. */
export async function beginRotation(contents: Contents, request: NextCa, keys: CaKeys): Promise<Changed<number>> {
  const { state } = contents
  const next = nextGeneration(state)
  if (next !== undefined) return { contents: undefined, files: {}, result: fitting(contents, next, request) }
  if (request.from === 'imported') {
    const target = importedTarget(state)
    if (target === undefined) throw nothingImported(keys.folder)
    return { contents: { ...contents, state: withNext(state, target) }, files: {}, result: target }
  }
  const { from: _, ...about } = request
  const generation = freshGeneration(contents)
  const ca = await makeCa({ ...about, cluster: state.cluster, generation })
  const added = await addedCa(contents, { generation }, ca, keys)
  return { ...added, contents: { ...added.contents, state: withNext(added.contents.state, generation) } }
}

/**
 * Stores a CA of another tool until a rotation uses it. A CA that is already in the store is not added again, but becomes the target. The new
 * certificate of a renewed CA replaces the old one, and all certificates that it has signed stay valid.
 */
export async function importCa(contents: Contents, ca: KeyPair, keys: CaKeys): Promise<Changed<number>> {
  const authorities = [...contents.authorities.values()]
  const { fingerprint, subject } = ca.certificate
  const known = authorities.find(({ certificate }) => certificate.fingerprint === fingerprint)
  if (known !== undefined)
    return { contents: targeted(contents, known.generation), files: {}, result: known.generation }
  const previous = authorities.find(({ certificate }) => isSameCa(certificate, ca.certificate))
  if (previous !== undefined) {
    const { certificate, revision: _, ...about } = previous
    // The certificate from before the renewal may be imported again by mistake.
    if (ca.certificate.notAfter <= certificate.notAfter)
      return { contents: targeted(contents, about.generation), files: {}, result: about.generation }
    const renewed = await addedCa(contents, about, ca, keys)
    return { ...renewed, contents: targeted(renewed.contents, about.generation) ?? renewed.contents }
  }
  if (authorities.some(({ certificate }) => certificate.subject === subject)) {
    throw new DeployError({
      message: `${keys.folder} has another CA with the subject "${subject}"`,
      answered: 'a verifier cannot distinguish two CAs with the same subject',
      next: 'import a CA with another subject, or let etcd-deploy rotate-certs --ca create one',
      exitCode: exitCode.usage,
    })
  }
  const generation = highestGeneration(contents.state) + 1
  const added = await addedCa(contents, { generation, imported: true }, ca, keys)
  return { ...added, contents: targeted(added.contents, generation) }
}

/** Returns undefined if the CA is already the target, or already trusted by the hosts. */
function targeted(contents: Contents, generation: number): Contents | undefined {
  const { state } = contents
  if (state.importedTarget === generation || state.ca.trusted.includes(generation)) return undefined
  return { ...contents, state: { ...state, importedTarget: generation } }
}

async function addedCa(
  contents: Contents,
  about: Omit<Authority, 'revision'>,
  ca: KeyPair,
  keys: CaKeys,
): Promise<Changed<number> & { contents: Contents }> {
  const { state } = contents
  const authority = { ...about, revision: state.revision + 1 }
  const others = state.authorities.filter(({ generation }) => generation !== about.generation)
  const authorities = new Map([
    ...contents.authorities,
    [about.generation, { ...authority, certificate: ca.certificate }] as const,
  ])
  return {
    contents: { ...contents, authorities, state: { ...state, authorities: [...others, authority] } },
    files: caFiles({ ...ca, key: await closeCaKey(keys, ca.key) }),
    result: about.generation,
  }
}

/** Skips generations whose CA name an imported CA already has. */
function freshGeneration({ state, authorities }: Contents): number {
  const taken = new Set([...authorities.values()].map(({ certificate }) => certificate.name.cn))
  let generation = highestGeneration(state) + 1
  while (taken.has(`etcd CA ${state.cluster} ${generation}`)) generation += 1
  return generation
}

function fitting({ state, authorities }: Contents, next: number, { from }: NextCa): number {
  if ((state.importedTarget === next) === (from === 'imported')) return next
  throw refusedError({
    message: `a rotation to the CA "${authorities.get(next)?.certificate.subject}" is in progress`,
    next: 'finish it with etcd-deploy rotate-certs --ca --continue, or roll it back with rotate-certs --ca --abort',
  })
}

function nothingImported(folder: string): DeployError {
  return usageError(
    `${folder} has no imported CA to rotate to`,
    'import one first: etcd-deploy certs import-ca --cert FILE --key FILE',
  )
}
