import { usageError, type DeployError } from '#base/errors.ts'

/** Removes indentation, as from a YAML file, and normalises line ends. OpenSSL cannot read such PEM otherwise. */
export function withPlainLines(pem: string): string {
  return pem.replaceAll(/\r\n?/g, '\n').replaceAll(/^[ \t]+/gm, '')
}

/** Says what a file is instead of a certificate or private key, and how to get one out of it. */
export function notReadable(file: string, bytes: Uint8Array, expected: 'certificate' | 'private key'): DeployError {
  const detectedFormat = formatOf(bytes, file, expected)
  return usageError(
    `${file} contains no ${expected} in PEM or DER${detectedFormat === undefined ? '' : `: it is ${detectedFormat.is}`}`,
    detectedFormat?.next ?? [],
  )
}

function formatOf(
  bytes: Uint8Array,
  file: string,
  expected: 'certificate' | 'private key',
): { is: string; next: string } | undefined {
  const [, label = ''] = /-----BEGIN ([A-Z0-9 ]+)-----/.exec(Buffer.from(bytes).toString('latin1')) ?? []
  const start = Buffer.from(bytes.subarray(0, 64)).toString('hex')
  if (label === 'PKCS7' || label === 'CMS') return pkcs7(file, '')
  if (start.includes(signedData)) return pkcs7(file, ' -inform DER')
  if (pkcs12.test(start))
    return { is: 'a PKCS#12 file (PFX), with certificate and key', next: `name it alone: --p12 ${file}` }
  if (javaKeyStores.some((magic) => start.startsWith(magic)))
    return {
      is: 'a Java key store',
      next: `keytool -importkeystore -srckeystore ${file} -destkeystore ca.p12 -deststoretype PKCS12, then --p12 ca.p12`,
    }
  if (label.endsWith(expected === 'certificate' ? 'CERTIFICATE' : 'PRIVATE KEY') && !label.startsWith('OPENSSH'))
    return {
      is: 'damaged or incomplete',
      next: `copy the file again, from -----BEGIN ${label}----- to the line with END`,
    }
  return labels.find(({ pattern }) => pattern.test(label))
}

function pkcs7(file: string, flags: string): { is: string; next: string } {
  return {
    is: 'a PKCS#7 file (P7B)',
    next: `openssl pkcs7${flags} -print_certs -in ${file} -out ca.crt, then --ca-cert ca.crt`,
  }
}

const labels = [
  {
    pattern: /CERTIFICATE REQUEST$/,
    is: 'a certificate request',
    next: 'name the certificate that the CA issued for it',
  },
  { pattern: /CERTIFICATE$/, is: 'a certificate', next: 'name the file with the private key' },
  {
    pattern: /^OPENSSH PRIVATE KEY$/,
    is: 'a private key in the format of OpenSSH',
    next: 'convert a copy: ssh-keygen -p -m PKCS8 -f COPY',
  },
  { pattern: /PRIVATE KEY$/, is: 'a private key', next: 'name the file with the certificate' },
  { pattern: /CRL$/, is: 'a revocation list', next: 'name it with --crl' },
]

/** The object identifier 1.2.840.113549.1.7.2 in DER. */
const signedData = '06092a864886f70d010702'
/** A sequence that begins with version 3. */
const pkcs12 = /^30(?:[0-7].|8[1-4](?:..){1,4}?)020103/
const javaKeyStores = ['feedfeed', 'cececece']
