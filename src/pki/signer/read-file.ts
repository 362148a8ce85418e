import { readFileSync, statSync } from 'node:fs'

import { DeployError, exitCode, usageError } from '#base/errors.ts'
import { withoutUtf16 } from '#base/text-file.ts'
import type { Certificate } from '../certificate.ts'
import { parseSignerCertificates, maxSignerAnswerBytes } from './certificates-in.ts'

/** Reads the certificates in a file that a CA has handed out. Throws if it has none. */
export function readCertificateFile(path: string): Certificate[] {
  const bytes = readBytes(path)
  const certificates = parseSignerCertificates(bytes)
  if (certificates.length > 0) return certificates
  throw usageError(
    `${path} contains no certificate in PEM, DER or PKCS#7${insteadOf(withoutUtf16(bytes).toString('latin1'))}`,
    'download the certificate from the CA again, as Base64 or DER',
  )
}

function readBytes(path: string): Buffer {
  try {
    const stats = statSync(path)
    if (!stats.isFile()) throw new Error('it is not a regular file')
    if (stats.size > maxSignerAnswerBytes) throw new Error('it has more than 1 MiB, too much for a certificate')
    return readFileSync(path)
  } catch (cause) {
    const answered = cause instanceof Error ? cause.message : String(cause)
    throw new DeployError({ message: `${path} cannot be read`, answered, exitCode: exitCode.usage, cause })
  }
}

function insteadOf(text: string): string {
  if (text.trim() === '') return ': it is empty'
  if (text.includes('CERTIFICATE REQUEST-----')) return ': it is a request, not the answer of the CA'
  if (text.includes('PRIVATE KEY-----')) return ': it is a private key'
  if (/-----BEGIN (CERTIFICATE|PKCS7)/.test(text)) return ': it is damaged or incomplete'
  return /<html/i.test(text) ? ': it is a web page' : ''
}
