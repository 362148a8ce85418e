import { DeployError, exitCode } from '#base/errors.ts'
import { canonicalSerial } from '../certificate.ts'
import { hexOf, signedFields, elements, type DerElement } from '../encoding/der.ts'
import type { Revocation } from '../state.ts'
import { revocationReasons, type RevocationReason } from './reasons.ts'

/** The contents of a CRL, also of a foreign one. */
export interface Crl {
  der: Uint8Array
  thisUpdate: Date
  /** Old lists may lack it. */
  nextUpdate?: Date
  revoked: Revocation[]
}

/**
 * Parses a CRL in PEM or DER.
 * Not @peculiar/asn1-x509: it would add 30 ms to each `status` and `up`, and 260 ms if the list has 2,000 entries.
 */
export function readCrl(source: Uint8Array, file?: string): Crl {
  const der = fromPem(source) ?? source
  try {
    return parse(der)
  } catch (cause) {
    const message = `${file === undefined ? '' : `${file} is `}not a revocation list in PEM or DER`
    throw new DeployError({ message, exitCode: exitCode.usage, cause })
  }
}

const tag = { sequence: 0x30, integer: 0x02, enumerated: 0x0a, utcTime: 0x17, generalizedTime: 0x18 }
/** The object identifier of the extension with the reason, as DER in hex. */
const reasonCode = '551d15'

function parse(der: Uint8Array): Crl {
  const fields = signedFields(der)
  const [thisUpdate, nextUpdate] = fields.filter(isTime).map(timeOf)
  if (thisUpdate === undefined) throw new RangeError('no time of issue')
  // Version, signature and issuer come before the times, the revoked certificates right after them.
  const after = fields[fields.findLastIndex(isTime) + 1]
  const entries = after?.tag === tag.sequence ? elements(after.content) : []
  return { der, thisUpdate, ...(nextUpdate && { nextUpdate }), revoked: entries.map(revocation) }
}

function revocation(entry: DerElement): Revocation {
  const [serial, time, extensions] = elements(entry.content)
  if (serial?.tag !== tag.integer || time === undefined) throw new RangeError('an entry without serial or time')
  return {
    serial: canonicalSerial(hexOf(serial)),
    revokedAt: timeOf(time).toISOString(),
    reason: reasonOf(extensions),
  }
}

/** Reasons that etcd-deploy does not use, such as `certificateHold`, are read as unspecified. */
function reasonOf(extensions: DerElement | undefined): RevocationReason {
  for (const extension of elements(extensions?.content)) {
    const [oid, value] = elements(extension.content)
    if (hexOf(oid) !== reasonCode) continue
    const [code] = elements(value?.content)
    const number = code?.tag === tag.enumerated ? code.content[0] : undefined
    const known = Object.entries(revocationReasons).find(([, each]) => each === number)
    if (known) return known[0] as RevocationReason
  }
  return 'unspecified'
}

function isTime({ tag: elementTag }: DerElement): boolean {
  return elementTag === tag.utcTime || elementTag === tag.generalizedTime
}

/** `YYMMDDHHMMSSZ`, or the same with a year of four digits. */
function timeOf({ tag: elementTag, content }: DerElement): Date {
  const text = Buffer.from(content).toString('latin1')
  // RFC 5280: a two-digit year below 50 is in the 21st century.
  const full = elementTag === tag.utcTime ? `${Number(text.slice(0, 2)) < 50 ? '20' : '19'}${text}` : text
  const [, year, month, day, hour, minute, second] = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(full) ?? []
  const time = new Date(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`)
  if (Number.isNaN(time.getTime())) throw new RangeError('invalid time')
  return time
}

function fromPem(source: Uint8Array): Uint8Array | undefined {
  const text = Buffer.from(source).toString('latin1')
  const [, body] = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/.exec(text) ?? []
  return body === undefined ? undefined : new Uint8Array(Buffer.from(body, 'base64'))
}
