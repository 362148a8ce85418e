import type { Subject } from '#inventory/model.ts'
import { hexOf, fieldsOf, elements, type DerElement } from './der.ts'

export type DistinguishedName = Subject & { cn?: string | undefined }

/**
 * The fields of a certificate's subject that an inventory can set. Node's `toLegacyObject` is no alternative: it ends
 * the process if the key is on a curve without a NIST name (secp256k1, brainpool).
 */
export function subjectOf(certificate: Uint8Array): DistinguishedName {
  const attributes = elements(fieldsOf(certificate).subject?.content).flatMap(({ content }) => elements(content))
  const values = new Map<string, string[]>()
  for (const attribute of attributes) {
    const [type, value] = elements(attribute.content)
    const field = fieldOf[hexOf(type)]
    if (field && value) values.getOrInsert(field, []).push(textOf(value))
  }
  return Object.fromEntries([...values].map(([field, texts]) => [field, texts.join(', ')]))
}

/** Object identifiers below 2.5.4, in hex. */
const fieldOf: Record<string, keyof DistinguishedName> = {
  '550403': 'cn',
  '55040a': 'organization',
  '55040b': 'organizationalUnit',
  '550406': 'country',
  '550408': 'province',
  '550407': 'locality',
}

function textOf({ tag, content }: DerElement): string {
  const bytes = Buffer.from(content)
  // UTF8String.
  if (tag === 0x0c) return bytes.toString('utf8')
  // BMPString: two bytes for each character, the high byte first. An odd last byte is ignored.
  return tag === 0x1e
    ? bytes
        .subarray(0, bytes.length & ~1)
        .swap16()
        .toString('utf16le')
    : bytes.toString('latin1')
}
