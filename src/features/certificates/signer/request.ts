import { join, resolve } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { issueTimes } from '#desired/issue-times.ts'
import { refuse } from '#engine/refuse.ts'
import { observeHosts } from '#observe/hosts.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { loadRequest, type PendingRequest } from '#pki/signer/pending.ts'
import type { PkiStore } from '#pki/store.ts'
import { refuseUnwritablePki } from '#pki/writable.ts'
import { checkPkiMatch } from '#preflight/certificates/pki-match.ts'
import { sharedCaProblems } from '#preflight/certificates/signer.ts'
import { withLocalSession } from '#session/local-session.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseMismatch } from '#session/stages/preflight-run.ts'
import { wholeInventory } from '#session/stages/scope.ts'
import { countText } from '#ui/units.ts'
import { outstanding, refuseUnlessByHand } from './by-hand.ts'
import { requestAllDue } from './due-requests.ts'

export interface RequestOptions extends CommonOptions {
  out?: string
  discard?: true
}

/**
 * The command `certs request`, for an external CA (`tls.signer`) at which a person has certificates signed. Writes a
 * signing request for each certificate that is due; a second run writes the same ones. It reads the hosts, as
 * certificates contain their names and addresses.
 */
export function certsRequest(options: RequestOptions): Promise<ExitCode> {
  if (options.discard === true) return discard(options)
  return withSession({ command: 'certs request' }, options, async (session) => {
    const { cluster, emit } = session
    const note = (message: string): void => emit({ type: 'note', message })
    refuseUnlessByHand(cluster)
    const directory = resolve(options.out ?? 'requests')
    refuseUnwritablePki(directory, 'the requests')
    // Check now whether the external CA also signs for others, because changing the CA is harder once it has signed.
    refuse(session, sharedCaProblems(cluster))
    const observed = await observeHosts(session)
    const store = await storeFor(session, observed)
    // Without TLS nothing is due, but a paused `tls enable` may have left requests, which are written below.
    if (cluster.tls.mode !== 'off') await requestAllDue(session, store, observed)
    for (const { name } of cluster.nodes.filter((node) => reached(observed, node.name) === undefined))
      emit({
        type: 'warning',
        host: name,
        message: 'no new request was made for it, as its host could not be read',
        next: ['once it answers, run the same command again'],
      })
    const files = outstanding(store).map((pending, _, all) => ({
      pending,
      path: join(directory, fileNameOf(cluster.name, pending, all)),
    }))
    writeFiles(
      files.map(({ pending, path }) => ({ path, content: loadRequest(store.folder, pending), publicMode: 0o644 })),
    )
    for (const { pending, path } of files) note(`${path}: ${describe(pending)}`)
    note(
      files.length === 0
        ? 'no request is due'
        : `give ${countText(files.length, 'request')} to the CA, then take its answers: ${suggest`certs accept FILES`}`,
    )
    return exitCode.done
  })
}

/**
 * Opens `pki/`, or creates it if this command comes before the first `up`. It then runs the same checks as that `up`,
 * so that an existing cluster gets no second `pki/`.
 */
async function storeFor(session: Session, observed: ObservedState): Promise<PkiStore> {
  const { cluster, state, emit } = session
  const store = await state.openPkiToSign()
  refuse(session, checkPkiMatch(cluster, observed, store))
  const pki = new ClusterPki({ cluster, state, emit, isFirstUp: true })
  // If `tls.signer` has changed and nothing is signed yet, this replaces the CA in the store.
  if (store !== undefined) return pki.withSigner(store, observed)
  await refuseMismatch(session, observed, { scope: wholeInventory })
  const created = await state.createPki(cluster.tls, issueTimes(observed, Date.now(), cluster.tls.leafDays).notBefore)
  // With authentication, peer certificates may need a common name that only members have, to keep clients away from the
  // peer port. Record that before the first request is made.
  const peerNameStage = pki.peerName(undefined, { kind: 'bootstrap' })
  if (peerNameStage !== undefined) await created.setPeerName(peerNameStage)
  return created
}

function discard(options: RequestOptions): Promise<ExitCode> {
  return withLocalSession({ ...options, changes: 'certs request' }, async ({ store, printNote }) => {
    if (options.out !== undefined) throw usageError('--discard writes no requests, so it takes no --out')
    const count = store?.signing.pending.length ?? 0
    await store?.signing.discard()
    printNote(`discarded ${countText(count, 'request')}; answers to them are no longer accepted`)
    return exitCode.done
  })
}

/**
 * The file name of a request. A second one of the same kind gets a suffix, as when a member's renewal and its new
 * address both wait.
 */
function fileNameOf(cluster: string, pending: PendingRequest, all: readonly PendingRequest[]): string {
  const { name, kind, revision } = pending
  const isFirst = all.find((other) => other.name === name && other.kind === kind) === pending
  // Windows allows no colon in a name.
  return `${cluster}-${name.replaceAll(':', '_')}-${kind}${isFirst ? '' : `-${revision}`}.csr`
}

function describe({ requested: { cn, usages, dnsNames, ipAddresses } }: PendingRequest): string {
  const names = [...dnsNames, ...ipAddresses]
  return [
    cn === undefined ? 'no common name' : `CN=${cn}`,
    usages.join(' and '),
    ...(names.length > 0 ? [names.join(', ')] : []),
  ].join('; ')
}
