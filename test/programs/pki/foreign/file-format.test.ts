import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { notReadable } from '#pki/foreign/file-format.ts'
import { caExtensions, opensslCa, passphrase } from '../../../unit/pki/foreign-material.ts'
import { openssl } from '../../../unit/pki/openssl.ts'

const ca = opensslCa(...caExtensions)

/** What openssl writes with these arguments. */
function written(...args: string[]): Buffer {
  const out = join(ca.folder, 'written')
  openssl(...args, '-out', out)
  return readFileSync(out)
}

test.each<[string, () => Buffer, string]>([
  ['PKCS#7', () => written('crl2pkcs7', '-nocrl', '-certfile', ca.cert), 'openssl pkcs7 -print_certs -in FILE'],
  [
    'PKCS#7',
    () => written('crl2pkcs7', '-nocrl', '-certfile', ca.cert, '-outform', 'DER'),
    'openssl pkcs7 -inform DER -print_certs -in FILE',
  ],
  [
    'PKCS#12',
    () => written('pkcs12', '-export', '-in', ca.cert, '-inkey', ca.key, '-passout', `pass:${passphrase}`),
    '--p12 FILE',
  ],
  ['certificate request', () => written('req', '-new', '-key', ca.key, '-subj', '/CN=x'), 'that the CA issued for it'],
  ['a private key', () => readFileSync(ca.key), 'with the certificate'],
])('a file with %s is named, with the way to a certificate', (is, file, next) => {
  const error = notReadable('FILE', file(), 'certificate')
  expect(error.message).toContain(is)
  expect(error.next).toEqual([expect.stringContaining(next)])
})

test.each([
  ['certificate', 'CERTIFICATE'],
  ['private key', 'ENCRYPTED PRIVATE KEY'],
] as const)('a damaged %s is not taken for another file', (wanted, label) => {
  const file = Buffer.from(`-----BEGIN ${label}-----\nMII\n-----END ${label}-----\n`)
  expect(notReadable('FILE', file, wanted).message).toBe(
    `FILE contains no ${wanted} in PEM or DER: it is damaged or incomplete`,
  )
})

test('an unknown file gets no advice', () => {
  expect(notReadable('FILE', Buffer.from('hello'), 'private key')).toMatchObject({
    message: 'FILE contains no private key in PEM or DER',
    next: [],
  })
})
