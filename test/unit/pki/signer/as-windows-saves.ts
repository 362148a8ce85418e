import { X509Certificate } from 'node:crypto'

import { openssl, temporaryFile } from '../openssl.ts'

/** One certificate in each form that Windows and its CA produce. */
export function asWindowsSaves(pem: string, chain: string): Record<string, Buffer> {
  const pkcs7 = openssl('crl2pkcs7', '-nocrl', '-certfile', temporaryFile(chain + pem))
  const crlf = (text: string): string => text.replaceAll('\n', '\r\n')
  const body = (text: string): string => text.replaceAll(/-----.*\n/g, '')
  return {
    'PKCS#7 as DER': Buffer.from(body(pkcs7), 'base64'),
    'PKCS#7 under the label CERTIFICATE': Buffer.from(crlf(pkcs7.replaceAll('PKCS7', 'CERTIFICATE'))),
    DER: new X509Certificate(pem).raw,
    'UTF-16 from PowerShell': Buffer.from(`\uFEFF${crlf(pem)}`, 'utf16le'),
    'Base64 without a label': Buffer.from(crlf(body(pem))),
    'PEM with a byte-order mark and the chain first': Buffer.from(`\uFEFF${crlf(chain + pem)}`),
    'PKCS#7 as PEM': Buffer.from(pkcs7),
  }
}
