import { createHash, X509Certificate } from 'node:crypto'
import { join } from 'node:path'

import { Secret } from '#base/secret.ts'
import { readCertificate, type Certificate } from '../certificate.ts'
import type { Changed, Contents } from '../contents.ts'
import { fileName, load } from '../files.ts'
import type { LeafKind } from '../leaf.ts'
import type { PkiFiles } from '../publish.ts'
import type { State } from '../state.ts'
import type { Requested } from './request.ts'

/**
 * A certificate request (CSR) to an external CA, whose certificate is not in use yet. Its key stays in `pki/`, so the
 * CA's answer, the signed certificate, may take weeks. Each change of `pki/` writes a new numbered directory, a
 * revision.
 */
export interface PendingRequest {
  name: string
  kind: LeafKind
  /** See `caKeyId`. The CA may not be in `pki/` yet: a rotation gets its certificates before it begins. */
  ca: string
  requested: Requested
  /** The revision whose directory contains the key and the request. */
  revision: number
  /** RFC 3339. */
  since: string
  /** The revision whose directory contains the answer. */
  answer?: number
}

/** A request that is not stored yet. */
export type NewRequest = Omit<PendingRequest, 'revision' | 'answer'> & {
  key: Secret
  request: string
  certificate?: Certificate
}

/** Names a CA by its key, which a renewal of its certificate keeps. */
export function caKeyId({ pem }: Certificate): string {
  const key = new X509Certificate(pem).publicKey.export({ type: 'spki', format: 'der' })
  return createHash('sha256').update(key).digest('hex')
}

export function loadKey(folder: string, pending: PendingRequest): Secret {
  return new Secret(load(join(folder, String(pending.revision), `${requestPath(pending)}.key`)))
}

export function loadRequest(folder: string, pending: PendingRequest): string {
  return load(join(folder, String(pending.revision), `${requestPath(pending)}.csr`))
}

/** The stored answer to a request. One that has expired while it waited counts as none. */
export function loadAnswer(folder: string, pending: PendingRequest): Certificate | undefined {
  if (pending.answer === undefined) return undefined
  const certificate = readCertificate(load(join(folder, String(pending.answer), answerPath(pending))))
  return certificate.notAfter > new Date() ? certificate : undefined
}

/** Stores new requests in place of `replaced` ones. */
export function addRequests(
  contents: Contents,
  added: readonly NewRequest[],
  replaced: readonly PendingRequest[],
): Changed<undefined> {
  const revision = contents.state.revision + 1
  const files: PkiFiles = {}
  const entries = added.map(({ key, request, certificate, ...about }): PendingRequest => {
    const entry = { ...about, revision, ...(certificate && { answer: revision }) }
    files[`${requestPath(entry)}.key`] = key
    files[`${requestPath(entry)}.csr`] = request
    if (certificate) files[answerPath(entry)] = certificate.pem
    return entry
  })
  const state = withoutRequests(contents.state, replaced)
  const requests = [...(state.requests ?? []), ...entries]
  return { contents: { ...contents, state: { ...state, requests } }, files, result: undefined }
}

export function addAnswers(contents: Contents, answers: ReadonlyMap<PendingRequest, Certificate>): Changed<undefined> {
  const revision = contents.state.revision + 1
  const files = Object.fromEntries([...answers].map(([pending, { pem }]) => [answerPath(pending), pem]))
  const requests = (contents.state.requests ?? []).map((each) =>
    answers.has(each) ? { ...each, answer: revision } : each,
  )
  return { contents: { ...contents, state: { ...contents.state, requests } }, files, result: undefined }
}

/** Removes these requests from the state, and the key `requests` with the last one. */
export function withoutRequests(state: State, finished: readonly PendingRequest[]): State {
  const { requests = [], ...rest } = state
  const others = requests.filter((each) => !finished.includes(each))
  return others.length === 0 ? rest : { ...state, requests: others }
}

function requestPath({ name, kind }: PendingRequest): string {
  return `requests/${fileName(name)}-${kind}`
}

function answerPath({ name, kind, revision }: PendingRequest): string {
  return `answers/${fileName(name)}-${kind}-${revision}.crt`
}
