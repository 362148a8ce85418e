import type { Subject } from '#inventory/model.ts'
import type { KeyPair } from './ca.ts'
import { matchesKey, signedBy, type Certificate, type DistinguishedName } from './certificate.ts'
import { usagesOf, type LeafRequest } from './leaf.ts'

/** The desired properties of a certificate, except its age, which `daysLeft` checks. */
export type DesiredLeaf = Omit<LeafRequest, 'notBefore' | 'days'> & {
  ca: Certificate
  /** Addresses that it may contain or lack, such as a floating one. */
  mayName?: ReadonlySet<string>
}

/** Reasons to reissue this certificate, one line for each difference. Empty if it is correct. */
export function reissueReasons(leaf: KeyPair, desired: DesiredLeaf): string[] {
  const { certificate } = leaf
  const lacking = usagesOf(desired.kind).filter((usage) => !certificate.usages.includes(usage))
  return [
    ...(signedBy(certificate, desired.ca)
      ? []
      : [`it is signed by "${certificate.issuer}", not by "${desired.ca.subject}"`]),
    ...(matchesKey(certificate, leaf.key) ? [] : ['the private key belongs to another certificate']),
    ...(certificate.key === desired.key ? [] : [`its key is ${certificate.key}, wanted ${desired.key}`]),
    ...subjectReasons(certificate.name, { ...desired.subject, cn: desired.cn }),
    ...sanReasons(certificate, desired),
    // A certificate without extended key usages is valid for all of them.
    ...(certificate.usages.length > 0 ? lacking.map((usage) => `it lacks the extended key usage ${usage}`) : []),
  ]
}

/** Whole days until the certificate expires; negative if it has expired. */
export function daysLeft(certificate: Certificate, now: Date): number {
  return Math.floor((certificate.notAfter.getTime() - now.getTime()) / 86_400_000)
}

export const yearDays = 365

/**
 * Whether the certificate lives at least four years. Such a certificate gets its warning a year before it expires. That
 * is no false alarm: the scheduled command `maintain` renews in the last third of the life, so earlier than that.
 */
export function isLongLived(certificate: Certificate): boolean {
  return lifetimeMs(certificate) >= 4 * yearDays * 86_400_000
}

/**
 * Whether to warn of the expiry: 30 days before it, or a year for a long-lived certificate, as nobody may look at its
 * cluster for months. A certificate that lives only a few weeks would always be due. So with `byLifetime`, it must also
 * be in the last quarter of its life, by which time `maintain` should have renewed it.
 */
export function isDue(certificate: Certificate, now: Date, byLifetime = false): boolean {
  const isNear = daysLeft(certificate, now) < (isLongLived(certificate) ? yearDays : 30)
  return isNear && (!byLifetime || msLeft(certificate, now) < lifetimeMs(certificate) / 4)
}

/**
 * Like `isDue`, for a certificate that only a person can replace: a CA, or that of a client whose files are copied by
 * hand. That takes longer, so it is due from the last third of its life, but at most a year ahead.
 */
export function isDueByHand(certificate: Certificate, now: Date, byLifetime = false): boolean {
  const isNear = daysLeft(certificate, now) < yearDays && isInLastThird(certificate, now)
  return isNear || isDue(certificate, now, byLifetime)
}

/** Whether it was issued for less than `days`. The hour allows for other tools, which round the dates differently. */
export function isShorterThan(certificate: Certificate, days: number): boolean {
  return lifetimeMs(certificate) + 3_600_000 < days * 86_400_000
}

/**
 * Whether to request the next certificate from an external CA, where a person may take weeks to sign. That is due 60
 * days before the certificate expires, but not before the last third of its life.
 */
export function isRequestDue(certificate: Certificate, now: Date): boolean {
  return daysLeft(certificate, now) < 60 && isInLastThird(certificate, now)
}

/** Whether the certificate is in the last third of its life, in which `up` and `maintain` renew it. */
export function isInLastThird(certificate: Certificate, now: Date): boolean {
  return msLeft(certificate, now) <= lifetimeMs(certificate) / 3
}

export function lifetimeMs({ notBefore, notAfter }: Certificate): number {
  return notAfter.getTime() - notBefore.getTime()
}

function msLeft({ notAfter }: Certificate, now: Date): number {
  return notAfter.getTime() - now.getTime()
}

const fieldLabels: Record<keyof DistinguishedName | keyof Subject, string> = {
  cn: 'common name',
  organization: 'organization',
  organizationalUnit: 'organizational unit',
  country: 'country',
  province: 'province',
  locality: 'locality',
}

function subjectReasons(observed: DistinguishedName, desired: DistinguishedName): string[] {
  const fields = Object.keys(fieldLabels) as (keyof DistinguishedName)[]
  return fields
    .filter((field) => observed[field] !== desired[field])
    .map((field) => `its ${fieldLabels[field]} is ${quoted(observed[field])}, wanted ${quoted(desired[field])}`)
}

function sanReasons(certificate: Certificate, desired: DesiredLeaf): string[] {
  const actualNames = new Set([...certificate.dnsNames, ...certificate.ipAddresses])
  const desiredNames = new Set([...desired.dnsNames, ...desired.ipAddresses])
  const missing = [...desiredNames].filter((name) => !actualNames.has(name))
  const surplus = [...actualNames].filter((name) => !desiredNames.has(name) && desired.mayName?.has(name) !== true)
  return [
    ...(missing.length > 0 ? [`it does not name ${missing.join(', ')}`] : []),
    ...(surplus.length > 0 ? [`it names ${surplus.join(', ')}`] : []),
  ]
}

function quoted(value: string | undefined): string {
  return value === undefined ? 'not set' : `"${value}"`
}
