/** An element of DER, the encoding of certificates: a tag byte, a length, and content that may be further elements. */
export interface DerElement {
  tag: number
  content: Uint8Array
}

/** The elements that follow one another in `bytes`; throws on a length that runs over the end. */
export function elements(bytes: Uint8Array = new Uint8Array()): DerElement[] {
  const parsed: DerElement[] = []
  for (let at = 0; at < bytes.length;) {
    const [length, start] = lengthAt(bytes, at + 1)
    const end = start + length
    if (end > bytes.length) throw new RangeError('DER element longer than its container')
    parsed.push({ tag: bytes[at] ?? 0, content: bytes.subarray(start, end) })
    at = end
  }
  return parsed
}

/** The elements in the sequence at the beginning of `bytes`. */
export function sequenceIn(bytes: Uint8Array | undefined): DerElement[] {
  return elements(elements(bytes)[0]?.content)
}

/** The fields of a certificate or CRL that its signature covers. */
export function signedFields(der: Uint8Array): DerElement[] {
  return elements(sequenceIn(der)[0]?.content)
}

/** The leading signed fields of a certificate, by name. A certificate of X.509 version 1 has no `version`. */
export function fieldsOf(certificate: Uint8Array) {
  const all = signedFields(certificate)
  // The version is optional, and has the tag 0xa0. The field that is skipped below is the validity period.
  const version = all.find(({ tag }) => tag === 0xa0)
  const [serial, algorithm, issuer, , subject, publicKey] = all.filter((field) => field !== version)
  return { version, serial, algorithm, issuer, subject, publicKey }
}

/** An object identifier, or any other content, in hex. */
export function hexOf(element: DerElement | undefined): string {
  return Buffer.from(element?.content ?? []).toString('hex')
}

/** The extensions of a DER certificate: object identifier in hex → value. */
export function extensionsOf(certificate: Uint8Array): Map<string, Uint8Array> {
  return new Map(extensionList(certificate).map(({ oid, value }) => [oid, value]))
}

export interface Extension {
  /** Object identifier in hex. */
  oid: string
  critical: boolean
  value: Uint8Array
}

/** The extensions of a DER certificate in its order. */
export function extensionList(certificate: Uint8Array): Extension[] {
  // The field with the tag 0xa3 contains the extensions.
  const tagged = signedFields(certificate).find((element) => element.tag === 0xa3)
  return sequenceIn(tagged?.content).flatMap((extension) => {
    const fields = elements(extension.content)
    // The optional `critical` flag stands between identifier and value.
    const oid = fields[0]
    const value = fields.at(-1)
    if (oid === undefined || value === undefined) return []
    const critical = fields.length === 3 && fields[1]?.content[0] !== 0
    return [{ oid: hexOf(oid), critical, value: value.content }]
  })
}

/** `551d13` → `2.5.29.19`. */
export function dottedOid(hex: string): string {
  // Each number (arc) is written in base 128. A set high bit means that another digit follows.
  const arcs: number[] = []
  let arc = 0
  for (const byte of Buffer.from(hex, 'hex')) {
    arc = arc * 128 + (byte & 0x7f)
    if (byte < 0x80) {
      arcs.push(arc)
      arc = 0
    }
  }
  // The first two numbers are stored as one: 40 times the first, which is at most 2, plus the second.
  const [first = 0, ...rest] = arcs
  const top = Math.min(2, Math.floor(first / 40))
  return [top, first - top * 40, ...rest].join('.')
}

/** Encodes a non-negative INTEGER. If its top bit is set, a leading zero byte keeps it from reading as negative. */
export function integer(value: number): Uint8Array {
  let hex = evenHex(value)
  if (Number.parseInt(hex.slice(0, 2), 16) > 0x7f) hex = `00${hex}`
  const content = Buffer.from(hex, 'hex')
  return Uint8Array.of(0x02, content.length, ...content)
}

/** Encodes one element. Tags are as in DER: `0x30` for a SEQUENCE. */
export function encodeDer(tag: number, ...content: readonly Uint8Array[]): Uint8Array {
  const length = content.reduce((sum, part) => sum + part.length, 0)
  // See `lengthAt` for the two forms of a length.
  const digits = length < 0x80 ? [] : Buffer.from(evenHex(length), 'hex')
  const head = digits.length === 0 ? [length] : [0x80 | digits.length, ...digits]
  return Buffer.concat([Uint8Array.of(tag, ...head), ...content])
}

export function sequence(...content: readonly Uint8Array[]): Uint8Array {
  return encodeDer(0x30, ...content)
}

/** Encodes an object identifier such as `1.2.840.113549.1.5.13`. `dottedOid` explains the format. */
export function objectIdentifier(dotted: string): Uint8Array {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number)
  const bytes = [first * 40 + second, ...rest].flatMap((arc) => base128(arc))
  return encodeDer(0x06, Uint8Array.from(bytes))
}

function base128(arc: number): number[] {
  const digits = [arc & 0x7f]
  for (let rest = arc >>> 7; rest > 0; rest >>>= 7) digits.unshift((rest & 0x7f) | 0x80)
  return digits
}

function evenHex(value: number): string {
  const hex = value.toString(16)
  return hex.length % 2 === 1 ? `0${hex}` : hex
}

/** Reads a length. One below 128 is a single byte; otherwise the low seven bits count the bytes that hold it. */
function lengthAt(bytes: Uint8Array, at: number): [length: number, contentStart: number] {
  const first = bytes[at]
  if (first === undefined) throw new RangeError('DER element without a length')
  if (first < 0x80) return [first, at + 1]
  const count = first & 0x7f
  let length = 0
  for (const byte of bytes.subarray(at + 1, at + 1 + count)) length = length * 256 + byte
  return [length, at + 1 + count]
}
