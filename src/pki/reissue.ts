import type { Subject } from '#inventory/model.ts'
import type { KeyPair } from './ca.ts'
import { matchesKey, signedBy, type Certificate, type DistinguishedName } from './certificate.ts'
import { usagesOf, type LeafRequest } from './leaf.ts'

/** The desired properties of a certificate, except its age, which `daysLeft` checks. */
export type DesiredLeaf = Omit<LeafRequest, 'notBefore' | 'days'> & {
  ca: Certificate
  /** Addresses that it may contain, but need not. */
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
    ...setReasons(certificate, desired),
    // A certificate without extended key usages is valid for all of them.
    ...(certificate.usages.length > 0 ? lacking.map((usage) => `it lacks the extended key usage ${usage}`) : []),
  ]
}

/** Whole days until the certificate expires; negative if it has expired. */
export function daysLeft(certificate: Certificate, now: Date): number {
  return Math.floor((certificate.notAfter.getTime() - now.getTime()) / 86_400_000)
}

export const yearDays = 365

/** A year is at most the last quarter of a long life, so a warning of one year comes after the renewal of `maintain`. */
export function isLong(certificate: Certificate): boolean {
  return lifetimeMs(certificate) >= 4 * yearDays * 86_400_000
}

/**
 * Whether to warn of the expiry: 30 days before it, or a year for a long certificate, as nobody may look at its cluster
 * for months. With `byLifetime`, a short-lived certificate is due only in the last quarter of its life, by which time
 * `maintain` should have renewed it.
 */
export function isDue(certificate: Certificate, now: Date, byLifetime = false): boolean {
  const isNear = daysLeft(certificate, now) < (isLong(certificate) ? yearDays : 30)
  return isNear && (!byLifetime || msLeft(certificate, now) < lifetimeMs(certificate) / 4)
}

/**
 * The same for a certificate that no schedule can replace: a CA, or that of a client without `deliver`. A person needs
 * more time, so it is due from the last third of its life, but at most for a year.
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
 * A person may take weeks to sign a request. So it is due 60 days before the certificate expires, but not before the
 * last third of its life.
 */
export function isRequestDue(certificate: Certificate, now: Date): boolean {
  return daysLeft(certificate, now) < 60 && isInLastThird(certificate, now)
}

/** `up` and `maintain` renew a certificate from then on. */
export function isInLastThird(certificate: Certificate, now: Date): boolean {
  return msLeft(certificate, now) <= lifetimeMs(certificate) / 3
}

export function lifetimeMs({ notBefore, notAfter }: Certificate): number {
  return notAfter.getTime() - notBefore.getTime()
}

function msLeft({ notAfter }: Certificate, now: Date): number {
  return notAfter.getTime() - now.getTime()
}

const words: Record<keyof DistinguishedName | keyof Subject, string> = {
  cn: 'common name',
  organization: 'organization',
  organizationalUnit: 'organizational unit',
  country: 'country',
  province: 'province',
  locality: 'locality',
}

function subjectReasons(observed: DistinguishedName, desired: DistinguishedName): string[] {
  const fields = Object.keys(words) as (keyof DistinguishedName)[]
  return fields
    .filter((field) => observed[field] !== desired[field])
    .map((field) => `its ${words[field]} is ${quoted(observed[field])}, wanted ${quoted(desired[field])}`)
}

function setReasons(certificate: Certificate, desired: DesiredLeaf): string[] {
  const present = new Set([...certificate.dnsNames, ...certificate.ipAddresses])
  const names = new Set([...desired.dnsNames, ...desired.ipAddresses])
  const missing = [...names].filter((name) => !present.has(name))
  const surplus = [...present].filter((name) => !names.has(name) && desired.mayName?.has(name) !== true)
  return [
    ...(missing.length > 0 ? [`it does not name ${missing.join(', ')}`] : []),
    ...(surplus.length > 0 ? [`it names ${surplus.join(', ')}`] : []),
  ]
}

function quoted(value: string | undefined): string {
  return value === undefined ? 'not set' : `"${value}"`
}
