import { DeployError, exitCode, refusedError, usageError } from '#base/errors.ts'
import { nearest } from '#base/nearest.ts'
import { suggest } from '#base/suggest.ts'
import { memberLeafName, sharedLeafName } from '#desired/certificate-names.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificateAtClient } from '#pki/certificate-at-client.ts'
import { canonicalSerial } from '#pki/certificate.ts'
import { holderName, hostAdminName, ownClient } from '#pki/own-client.ts'
import { isReplaced } from '#pki/previous-certificates.ts'
import type { RevocationReason } from '#pki/revocation/reasons.ts'
import type { IssuedLeaf } from '#pki/state.ts'
import type { CrlTimes, PkiStore } from '#pki/store.ts'
import { certificateLabels } from '#preflight/certificates/unwanted-keys.ts'
import { isOfPresentHost } from './present-hosts.ts'

/** The effect of a revocation, known before anything is written. */
export interface RevocationPlan {
  /** The serial numbers to revoke. */
  serials: string[]
  /** Those that are revoked already. */
  already: string[]
  /** Shown before the user confirms. */
  warnings: string[]
  /** Set if the target may have further certificates, which stay valid. It needs no confirmation. */
  caveat?: string
}

/**
 * Selects the certificates to revoke in `pki/`, the local directory with the cluster's CAs and certificates. `target`
 * is a serial number, or the name of a client or node, which selects all its certificates; a client wins over a node of
 * the same name. With `previous`, only those that a newer certificate has replaced are selected.
 */
export function planRevocation(
  store: PkiStore,
  cluster: Cluster,
  target: string,
  { previous = false }: { previous?: boolean } = {},
): RevocationPlan {
  const leavesOfName = byName(store, cluster, target)
  const matched = leavesOfName ?? bySerial(store, cluster, target)
  if (previous && leavesOfName === undefined)
    throw usageError(`--previous needs the name of a client or node, not the serial number ${target}`)
  // `leaves` is a string if the target is a serial number that `pki/` does not know.
  const leaves =
    previous && leavesOfName !== undefined ? leavesOfName.filter((leaf) => isReplaced(store, leaf)) : matched
  // A short target, such as db, may be meant as a name although it is a valid serial number.
  const mayBeName = leavesOfName !== undefined || (typeof leaves === 'string' && leaves.length < 16)
  const caveat = mayBeName ? lostPkiCaveat(store, target) : undefined
  const serials = typeof leaves === 'string' ? [leaves] : leaves.map(({ serial }) => serial)
  const notYetRevoked = typeof leaves === 'string' ? [] : leaves.filter(({ serial }) => !store.isRevoked(serial))
  const inUse = notYetRevoked.filter((leaf) => !isReplaced(store, leaf) && isOfPresentHost(cluster, leaf))
  // An admin certificate that is in use may be revoked only with its whole node, and then causes a warning.
  if (!cluster.nodes.some(({ name }) => name === target)) refuseAdminInUse(inUse)
  return {
    serials: serials.filter((serial) => !store.isRevoked(serial)),
    already: serials.filter((serial) => store.isRevoked(serial)),
    warnings: [
      ...memberWarnings(inUse),
      ...missedRotationWarnings(store, cluster, notYetRevoked),
      ...(previous ? notExportedWarnings(store, target, notYetRevoked) : []),
    ],
    ...(caveat !== undefined && { caveat }),
  }
}

/** Revokes the certificates in `pki/`, and signs a new revocation list there. The caller installs it on the hosts. */
export async function revoke(
  store: PkiStore,
  { serials }: Pick<RevocationPlan, 'serials'>,
  reason: RevocationReason,
  times: CrlTimes,
): Promise<void> {
  const revokedAt = times.thisUpdate.toISOString()
  const revoked = serials.map((serial) => ({ serial, revokedAt, reason }))
  await store.revoke(revoked, times)
}

function byName(store: PkiStore, cluster: Cluster, name: string): IssuedLeaf[] | undefined {
  const clients = store.issued.filter((leaf) => leaf.name === name && leaf.kind === 'client')
  if (clients.length > 0) return clients
  const isMember = cluster.nodes.some((node) => node.name === name)
  const names = [name, hostAdminName(name), ...(isMember ? [memberLeafName(cluster, name)] : [])]
  const members = store.issued.filter((leaf) => names.includes(leaf.name))
  return members.length > 0 ? members : undefined
}

/**
 * Finds the certificate with this serial. An imported CA or an external one (`isSigner`) may have issued certificates
 * that `pki/` does not know, so with such a CA, an unknown serial is returned as text. Otherwise this throws.
 */
function bySerial(store: PkiStore, { tls }: Pick<Cluster, 'tls'>, target: string): IssuedLeaf[] | string {
  const serial = canonicalSerial(target.replace(/^0x/i, '').replaceAll(':', ''))
  const leaf = store.issued.find((each) => each.serial === serial)
  if (leaf !== undefined) return [leaf]
  const hasForeignCa = store.authorities.some(({ imported, isSigner }) => imported ?? isSigner)
  if (hasForeignCa && !Object.hasOwn(tls.clients, target) && /^[0-9A-F]{1,40}$/.test(serial)) return serial
  const close = nearest(target, [...new Set(store.issued.map(({ name }) => name))])
  const advice =
    close === undefined ? `to list all certificates: ${suggest`certs list --all --wide`}` : `did you mean ${close}?`
  throw new DeployError({
    message: `no certificate has the name or serial ${target}`,
    next: [
      lostPkiCaveat(store, target) ?? advice,
      `if another copy of pki/ has issued it, add its serial number to tls.revoked, and run: ${suggest`up`}`,
    ],
    exitCode: exitCode.usage,
  })
}

/**
 * If `pki/` was lost and rebuilt from the hosts (`takenBack`), the lost copy may have issued certificates that are
 * unknown here. Returns a warning of that while the members trust a CA with which it could sign.
 */
function lostPkiCaveat(store: PkiStore, name: string): string | undefined {
  const trustsForeignCa = store.authorities.some(
    ({ generation, imported, isSigner }) => store.trusted.includes(generation) && (imported ?? isSigner),
  )
  if (!trustsForeignCa || store.records.takenBack.length === 0) return undefined
  return (
    `certificates that the lost pki/ has issued for ${name} are unknown here, and stay valid. ` +
    `Revoke each with ${suggest`certs revoke SERIAL`}, or end them all: ${suggest`rotate-certs --ca`}`
  )
}

/**
 * Refuses to revoke an admin certificate that is in use: a client certificate with which etcd-deploy, or etcdctl on a
 * host, reaches the members. `inUse` has no other client certificates.
 */
function refuseAdminInUse(inUse: readonly IssuedLeaf[]): void {
  const admin = inUse.find(({ kind }) => kind === 'client')
  if (admin === undefined) return
  const user = admin.name === ownClient ? 'etcd-deploy' : `etcdctl on ${holderName(admin)}`
  throw refusedError({
    message: `${user} uses the certificate ${admin.name}`,
    next: [
      `replace it, which also revokes it: ${suggest`rotate-certs --only client`}`,
      `then end its connections: ${suggest`certs revoke ${admin.name} --previous`}`,
    ],
  })
}

function memberWarnings(inUse: readonly IssuedLeaf[]): string[] {
  const warnings = inUse.map((leaf) => {
    const name = holderName(leaf)
    if (leaf.kind === 'client')
      return `etcdctl and the timers on ${name} will not reach etcd until the host gets a new certificate: ${suggest`up`}`
    return name === sharedLeafName
      ? `all members use this certificate: they could not reconnect to each other. To replace it first: ${suggest`rotate-certs`}`
      : `${name} is a member: the others will reject its connections, but still connect to it. ` +
          `To remove it from the cluster: ${suggest`member remove ${name}`}`
  })
  return [...new Set(warnings)]
}

/**
 * Warns before revoking a member's replaced certificate. A rotation revokes the certificates that it replaces, so if
 * one is not revoked yet, a host may have missed the rotation and still use it.
 */
function missedRotationWarnings(store: PkiStore, cluster: Cluster, notYetRevoked: readonly IssuedLeaf[]): string[] {
  const replaced = notYetRevoked.filter(
    (leaf) =>
      leaf.kind !== 'client' &&
      store.trusted.includes(leaf.ca) &&
      isReplaced(store, leaf) &&
      isOfPresentHost(cluster, leaf),
  )
  if (replaced.length === 0) return []
  return [
    `a host that has missed the last rotation may still use a previous certificate (${certificateLabels(replaced)}). To replace and revoke it: ${suggest`up`}`,
  ]
}

function notExportedWarnings(store: PkiStore, name: string, notYetRevoked: readonly IssuedLeaf[]): string[] {
  const atClient = certificateAtClient(store, name)
  if (!notYetRevoked.some(({ serial }) => serial === atClient?.serial)) return []
  return [
    `the current certificate of ${name} was never exported, so the client still has a previous one. To write it: ${suggest`certs export ${name} --format pem`}`,
  ]
}
