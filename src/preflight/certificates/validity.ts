import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { hostsClockMs } from '#desired/issue-times.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import { asWarnings, refusal, errorOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { followsLifetime } from '#observe/follows-lifetime.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Certificate } from '#pki/certificate.ts'
import { hostAdminName } from '#pki/own-client.ts'
import { isDue } from '#pki/reissue.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { checkExpired } from './expired.ts'

/** With an expired CA, members refuse new connections, so a restarted member could not rejoin the cluster. */
export function expiredCaProblems(cluster: Cluster, store: PkiStore | undefined, now: Date): Problem[] {
  if (store === undefined || cluster.tls.mode === 'off') return []
  const { subject, notAfter } = store.expiringCa()
  if (notAfter > now) return []
  const error = new DeployError({
    message: `the CA "${subject}" expired on ${notAfter.toISOString()}: members refuse every new connection`,
    next: `replace the CA: ${suggest`rotate-certs --ca`}`,
  })
  return [{ error }]
}

/**
 * Reports certificates that are not valid yet by a host's clock, are revoked, have expired, or are due for renewal.
 * `restarted` has the members that this run starts with their present certificates. For these, a revoked or expired one
 * is an error instead of a warning, as the member could not connect.
 */
export function validityProblems(
  cluster: Cluster,
  observed: ObservedState,
  store: PkiStore | undefined,
  restarted: ReadonlySet<NodeName> = new Set(),
): Problem[] {
  // If the CA has expired, renewing the certificates is the wrong advice. `expiredCaProblems` reports that case.
  const hasValidCa = expiredCaProblems(cluster, store, new Date()).length === 0
  const expiredProblems = hasValidCa ? checkExpired(cluster, observed, [...restarted]) : []
  if (store === undefined || cluster.tls.mode === 'off') return expiredProblems
  const notRestarted = new Set(cluster.nodes.map(({ name }) => name).filter((name) => !restarted.has(name)))
  const authorities = Object.values(store.trust())
    .flat()
    .map((certificate) => ({ of: 'the CA', certificate }))
  return [
    ...reachedHosts(observed).flatMap(([host, hostState]) => {
      const memberCertificates = memberLeaves(cluster, host, store).map(({ certificate }) => ({
        of: 'its certificate',
        certificate,
      }))
      // An external signer may date a certificate from the moment it signs, which is after the host's clock was read.
      // So add the time that has passed since.
      const passedMs = store.signerCa() === undefined ? 0 : Math.max(0, Date.now() - hostState.clock.earliestMs)
      return notYetValid(host, hostState.clock.hostMs + passedMs, [...memberCertificates, ...authorities])
    }),
    ...checkRevoked(cluster, store, restarted),
    ...asWarnings(checkRevoked(cluster, store, notRestarted)),
    ...(expiredProblems.length > 0 ? expiredProblems : expiryWarnings(cluster, store, observed)),
  ]
}

function notYetValid(
  host: string,
  hostMs: number,
  certificates: readonly { of: string; certificate: Certificate }[],
): Problem[] {
  return certificates
    .filter(({ certificate }) => hostMs < certificate.notBefore.getTime())
    .slice(0, 1)
    .map(({ of, certificate }) =>
      errorOn(host, {
        code: 'certificate-not-yet-valid',
        message: `by the host's clock, ${of} is not valid yet: connections would fail`,
        tried: 'compare the clock with the certificates',
        answered: `clock ${new Date(hostMs).toISOString()}, valid from ${certificate.notBefore.toISOString()}`,
        next: "set the host's clock (chrony, systemd-timesyncd)",
      }),
    )
}

/** A member with a revoked certificate keeps its connections, but after a restart the others accept no new ones. */
export function checkRevoked(
  cluster: Cluster,
  store: PkiStore | undefined,
  selectedNodes?: ReadonlySet<NodeName>,
): Problem[] {
  if (store === undefined || cluster.tls.mode === 'off') return []
  const leaves = cluster.nodes
    .filter(({ name }) => selectedNodes?.has(name) !== false)
    .flatMap(({ name }) => memberLeaves(cluster, name, store))
    .filter(({ serial }) => store.isRevoked(serial))
  if (leaves.length === 0) return []
  const which = new Set(leaves.map(({ name, kind }) => `${name} (${kind})`))
  return refusal({
    code: 'certificates-revoked',
    message: `members have revoked certificates, so the other members refuse their connections: ${[...which].join(', ')}`,
    next: suggest`rotate-certs`,
  })
}

function expiryWarnings(cluster: Cluster, store: PkiStore, observed: ObservedState): Problem[] {
  // Members check certificates by their own clocks.
  const now = new Date(hostsClockMs(observed, Date.now(), cluster.tls.leafDays))
  const leaves = [
    ...cluster.nodes.flatMap(({ name }) => memberLeaves(cluster, name, store)),
    ...clientLeaves(cluster, store),
  ]
  const distinct = [...new Map(leaves.map((leaf) => [leaf.serial, leaf])).values()]
  // `followsLifetime`: certificates are short-lived on purpose in this cluster, so they are due after a share of their
  // lifetime instead of 30 days before their end.
  const due = distinct.filter(({ certificate }) => isDue(certificate, now, followsLifetime({ cluster, observed })))
  const expired = due.filter(({ certificate }) => certificate.notAfter < now)
  const expiring = due.filter((leaf) => !expired.includes(leaf))
  return [...dueWarning(expired, 'have expired'), ...dueWarning(expiring, 'expire soon')]
}

function dueWarning(leaves: readonly StoredLeaf[], state: 'have expired' | 'expire soon'): Problem[] {
  if (leaves.length === 0) return []
  const first = leaves.toSorted((a, b) => a.certificate.notAfter.getTime() - b.certificate.notAfter.getTime())[0]
  const end = first?.certificate.notAfter.toISOString().slice(0, 10)
  const which = leaves.map(({ name, kind }) => `${name} (${kind})`).join(', ')
  const error = new DeployError({
    code: 'certificates-expiring',
    message: `certificates ${state}, the first on ${end}: ${which}`,
    next: suggest`rotate-certs`,
  })
  return [{ error, warning: true }]
}

function memberLeaves(cluster: Cluster, host: string, store: PkiStore): StoredLeaf[] {
  const name = memberLeafName(cluster, host)
  return [store.leaf(name, 'server'), store.leaf(name, 'peer')].filter((leaf) => leaf !== undefined)
}

function clientLeaves(cluster: Cluster, store: PkiStore): StoredLeaf[] {
  return [adminName, ...cluster.nodes.map(({ name }) => hostAdminName(name)), ...Object.keys(cluster.tls.clients)]
    .map((name) => store.leaf(name, 'client'))
    .filter((leaf) => leaf !== undefined)
    .filter((leaf) => !isClientRevoked(store, leaf))
}
