import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

import { combineErrors, DeployError, exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Certificate } from '#pki/certificate.ts'
import type { PendingRequest } from '#pki/signer/pending.ts'
import { readCertificateFile } from '#pki/signer/read-file.ts'
import { requestLabel } from '#pki/signer/request.ts'
import type { PkiStore } from '#pki/store.ts'
import { withLocalSession } from '#session/local-session.ts'
import type { CommonOptions } from '#session/options.ts'
import { outstanding, refuseUnlessByHand } from './by-hand.ts'

/**
 * Runs `certs accept`. An external CA has signed the requests that `certs request` has written; this imports these
 * certificates, the answers, into the local directory `pki/`, and changes no host. The valid ones are kept even if
 * others are rejected, so that the CA must sign only those again.
 */
export function certsAccept(paths: readonly string[], options: CommonOptions): Promise<ExitCode> {
  return withLocalSession({ ...options, changes: 'certs accept' }, async ({ cluster, store, printNote }) => {
    refuseUnlessByHand(cluster)
    if (store === undefined)
      throw usageError(
        `${cluster.pki.dir} has no requests of ${cluster.name}`,
        'use the pki/ directory with which certs request has run',
      )
    const { answers, notes, errors } = readAnswers(store, paths.flatMap(filesIn))
    await store.signing.accept(answers)
    for (const note of notes) printNote(note)
    const unanswered = outstanding(store)
    if (unanswered.length > 0) printNote(`still outstanding: ${unanswered.map(requestLabel).join(', ')}`)
    // An answered request stays `pending` until a command uses its certificate.
    else if (store.signing.pending.length > 0)
      printNote(`all requests are answered: run the paused command again, or else ${suggest`up`}`)
    if (errors.length > 0) throw combineErrors(errors, `${errors.length} answers were not accepted`)
    return exitCode.done
  })
}

interface ReadAnswers {
  answers: Map<PendingRequest, Certificate>
  notes: string[]
  errors: DeployError[]
}

/** Finds the request of each certificate by its key. */
function readAnswers(store: PkiStore, files: readonly string[]): ReadAnswers {
  const read: ReadAnswers = { answers: new Map(), notes: [], errors: [] }
  const collectingErrors = (work: () => void): void => {
    try {
      work()
    } catch (error) {
      if (!(error instanceof DeployError)) throw error
      read.errors.push(error)
    }
  }
  let candidateCount = 0
  for (const file of files)
    collectingErrors(() => {
      // Skip the CA certificates of the chain. One that matches a request was signed with a wrong profile, so keep it
      // for the check to report.
      const candidates = readCertificateFile(file).filter(
        (each) => !each.isCa || store.signing.requestOf(each) !== undefined,
      )
      if (candidates.length === 0) read.notes.push(`${file}: skipped, as it contains only CAs`)
      for (const certificate of candidates) collectingErrors(() => addAnswer(store, read, certificate, file))
      candidateCount += candidates.length
    })
  if (candidateCount === 0 && read.errors.length === 0)
    read.errors.push(
      usageError('these files contain no answer to a request', 'name the certificates that the CA has issued'),
    )
  return read
}

function addAnswer(store: PkiStore, { answers, notes }: ReadAnswers, certificate: Certificate, file: string): void {
  const pending = store.signing.requestOf(certificate)
  if (pending === undefined) {
    if (!store.knows(certificate.serial)) throw unrequested(certificate, file)
    notes.push(`${file}: "${certificate.subject}" is already in use, or was replaced`)
    return
  }
  const otherAnswers = [...answers].flatMap(([each, answer]) => (each === pending ? [] : [answer]))
  store.signing.check(pending, certificate, otherAnswers, file)
  if (store.signing.answerOf(pending)?.fingerprint !== certificate.fingerprint) answers.set(pending, certificate)
  notes.push(`accepted ${requestLabel(pending)}, valid until ${certificate.notAfter.toISOString().slice(0, 10)}`)
}

function unrequested({ subject }: Certificate, file: string): DeployError {
  return new DeployError({
    code: 'answer-unrequested',
    message: `${file}: no outstanding request has the key of "${subject}"`,
    next: [
      'the CA must sign the request file itself, not create a key of its own',
      `to write the outstanding requests again: ${suggest`certs request --out DIR`}`,
    ],
    exitCode: exitCode.usage,
  })
}

/** The file itself, or the files of a directory. Skips our requests (`.csr`), beside which answers are often saved. */
function filesIn(path: string): string[] {
  if (statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) return [path]
  return readdirSync(path, { withFileTypes: true })
    .filter((entry) => !entry.isDirectory() && !/^\.|^(thumbs\.db|desktop\.ini)$/i.test(entry.name))
    .map(({ name }) => join(path, name))
    .filter((file) => !/\.csr$/i.test(file) || hasCertificate(file))
    .toSorted()
}

/** Whether a `.csr` file holds a certificate. A CA may return its answer under the name of the request. */
function hasCertificate(file: string): boolean {
  try {
    return readCertificateFile(file).length > 0
  } catch (error) {
    if (error instanceof DeployError) return false
    throw error
  }
}
