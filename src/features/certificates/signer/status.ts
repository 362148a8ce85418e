import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { usableClients } from '#desired/revoked-clients.ts'
import type { Cluster } from '#inventory/model.ts'
import type { LeafKind } from '#pki/leaf.ts'
import { hostAdminName } from '#pki/own-client.ts'
import { isRequestDue } from '#pki/reissue.ts'
import { requestLabel } from '#pki/signer/request.ts'
import type { PkiStore } from '#pki/store.ts'
import { signerDifferences } from '#preflight/certificates/signer.ts'
import type { StatusSection, StatusWarning } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'

/** A certificate that a person must get signed by an external CA, as `status` shows it. */
export interface CertificateRequestStatus {
  /** The member or client. */
  name: string
  use: LeafKind
  /**
   * `due` means that no request exists yet, `outstanding` that the CA has not answered, and `accepted` that the answer
   * is not installed yet.
   */
  state: 'due' | 'outstanding' | 'accepted'
  /** When the request was made. */
  since: string | null
  /** When the present certificate expires. */
  notAfter: string | null
}

interface Json {
  certificateRequests?: CertificateRequestStatus[]
}

interface SignerFindings {
  requests: CertificateRequestStatus[]
  warnings: StatusWarning[]
}

export const signerSection: StatusSection<Json, SignerFindings> = {
  read: ({ cluster }, pki) => Promise.resolve(signerStatus(cluster, pki, new Date())),
  evaluate: (_, { requests, warnings } = { requests: [], warnings: [] }) => ({
    json: requests.length === 0 ? {} : { certificateRequests: requests },
    warnings,
  }),
  needsAttention: ({ certificateRequests = [] }) => certificateRequests.length > 0,
  lines: requestLines,
}

export function signerStatus(cluster: Cluster, store: PkiStore | undefined, now: Date): SignerFindings {
  if (store === undefined || cluster.tls.mode === 'off') return { requests: [], warnings: [] }
  const warnings = signerDifferences(store).map(({ code, message, next = [] }): StatusWarning => {
    return { code, host: undefined, message, next: [next].flat(), severity: 'attention' }
  })
  try {
    return { requests: store.signing.isByHand ? requestsOf(cluster, store, now) : [], warnings }
  } catch (error) {
    // The warnings report an unreadable file of the CA.
    if (error instanceof DeployError) return { requests: [], warnings }
    throw error
  }
}

function requestsOf(cluster: Cluster, store: PkiStore, now: Date): CertificateRequestStatus[] {
  const notAfter = (name: string, kind: LeafKind): string | null =>
    store.leaf(name, kind)?.certificate.notAfter.toISOString() ?? null
  const pendingStatuses = store.signing.pending.map((pending): CertificateRequestStatus => {
    const { name, kind, since } = pending
    const state = store.signing.answerOf(pending) === undefined ? 'outstanding' : 'accepted'
    return { name, use: kind, state, since, notAfter: notAfter(name, kind) }
  })
  const members = [...new Set(cluster.nodes.map(({ name }) => memberLeafName(cluster, name)))]
  const admins = [adminName, ...cluster.nodes.map(({ name }) => hostAdminName(name))]
  const due = (store.signerCa()?.kinds ?? []).flatMap((use) =>
    (use === 'client' ? [...admins, ...usableClients(store)] : members).flatMap((name): CertificateRequestStatus[] => {
      const certificate = store.leaf(name, use)?.certificate
      if (certificate === undefined || !isRequestDue(certificate, now)) return []
      const isMade = pendingStatuses.some((each) => each.name === name && each.use === use)
      return isMade ? [] : [{ name, use, state: 'due', since: null, notAfter: notAfter(name, use) }]
    }),
  )
  return [...due, ...pendingStatuses]
}

function requestLines({ certificateRequests = [] }: Json, colors: Colors): string[] {
  return [...Map.groupBy(certificateRequests, ({ state }) => state)].flatMap(([state, all]) => {
    const earliest = (field: 'since' | 'notAfter'): string | undefined =>
      all.flatMap((each) => each[field]?.slice(0, 10) ?? []).toSorted()[0]
    const which = all.map(({ name, use }) => requestLabel({ name, kind: use })).join(', ')
    const expiry =
      earliest('notAfter') === undefined ? '' : `; the first present certificate expires on ${earliest('notAfter')}`
    const [what, next] = {
      due: ['requests are due', `write them for the CA: ${suggest`certs request --out DIR`}`],
      outstanding: [
        `requests are outstanding since ${earliest('since')}`,
        `take the answers of the CA: ${suggest`certs accept FILES`}; or forget the requests: ${suggest`certs request --discard`}`,
      ],
      accepted: ['answers are accepted, but not in use', `run the paused command again, or else: ${suggest`up`}`],
    }[state]
    return [markedLine('!', null, `${what}: ${which}${expiry}`, colors), `    ${next}`]
  })
}
