import { withoutUtf16 } from '#base/text-file.ts'
import { readCertificate, type Certificate } from '../certificate.ts'
import { elements, encodeDer, hexOf, sequenceIn } from '../encoding/der.ts'

/** The size limit for a signer's answer. No certificate with its chain is larger. */
export const maxSignerAnswerBytes = 2 ** 20

/**
 * Finds the certificates in what a CA has returned: X.509 or PKCS#7, as DER, PEM or bare Base64, in UTF-8 or UTF-16.
 * PEM may be inside JSON, as cfssl and Vault print it, or quoted in an e-mail. Returns none if the bytes are something
 * else.
 */
export function parseSignerCertificates(bytes: Buffer): Certificate[] {
  const binary = fromDer(bytes)
  if (binary.length > 0) return binary
  const text = withoutUtf16(bytes)
    .toString('latin1')
    .replaceAll(/\\[rn]/g, '\n')
  // Windows puts PKCS#7 under the label CERTIFICATE too, so only the content decides.
  const blocks = [...text.matchAll(/-----BEGIN [A-Z0-9 #]+-----([^-]+)-----END /g)].map(([, body = '']) => body)
  const all = (blocks.length > 0 ? blocks : [text]).flatMap((body) =>
    fromDer(Buffer.from(body.replaceAll(/[^A-Za-z0-9+/]/g, ''), 'base64')),
  )
  return [...new Map(all.map((certificate) => [certificate.fingerprint, certificate])).values()]
}

/** Not @peculiar/asn1-cms: the callers cannot await its import, and loading it always would add 30 ms to each command. */
function fromDer(der: Uint8Array): Certificate[] {
  if (der[0] !== sequenceTag) return []
  try {
    const [type, content] = sequenceIn(der)
    if (hexOf(type) !== signedData) return [readCertificate(der)]
    const set = sequenceIn(content?.content).find(({ tag }) => tag === certificatesTag)
    return elements(set?.content).map((each) => readCertificate(encodeDer(each.tag, each.content)))
  } catch {
    return []
  }
}

const sequenceTag = 0x30
const certificatesTag = 0xa0
/** The object identifier 1.2.840.113549.1.7.2. */
const signedData = '2a864886f70d010702'
