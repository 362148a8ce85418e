import { exitCode, usageError, DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { withoutUtf16 } from '#base/text-file.ts'
import { readUserFile } from '#base/user-file.ts'
import type { KeyPair } from '../ca.ts'
import { readCertificate, readCertificates, type Certificate } from '../certificate.ts'
import { crlSignedBy } from '../revocation/crl.ts'
import { readCrl } from '../revocation/read-crl.ts'
import type { Revocation } from '../state.ts'
import { foreignCa } from './ca.ts'
import { notReadable, withPlainLines } from './file-format.ts'
import { readForeignKey } from './key.ts'
import { readPkcs12 } from './read-pkcs12.ts'

/** The files of a CA that cfssl, openssl, easy-rsa, etcdadm, kubeadm or another program created. */
export type CaSource = { cert: string; key: string } | { p12: string }

/** Reads and checks the CA. Calls `passphrase` only if a file is encrypted. */
export async function readForeignCa(source: CaSource, now: Date, passphrase: () => Promise<Secret>): Promise<KeyPair> {
  if ('p12' in source) {
    const { certificates, keys } = await readPkcs12(await readBytes(source.p12), { file: source.p12, passphrase })
    const [key, ...more] = keys
    if (key === undefined || more.length > 0)
      throw usageError(`${source.p12} contains ${keys.length} private keys instead of one`)
    return foreignCa(certificates, key, now)
  }
  const certificates = certificatesIn(await readBytes(source.cert), source.cert)
  const pem = new Secret((await readBytes(source.key)).toString('latin1'))
  return foreignCa(certificates, await readForeignKey(pem, { file: source.key, passphrase }), now)
}

/** The size limit for imported files. Even the revocation lists of large companies are smaller. */
const limit = { what: 'a certificate, a key or a revocation list', maxMiB: 64 }

async function readBytes(path: string): Promise<Buffer> {
  const unreadable = (cause: unknown): never => {
    if (cause instanceof DeployError) throw cause
    const answered = cause instanceof Error ? cause.message : String(cause)
    throw new DeployError({ message: `${path} cannot be read`, answered, exitCode: exitCode.usage, cause })
  }
  return readUserFile(path, limit).then(withoutUtf16, unreadable)
}

function certificatesIn(bytes: Buffer, path: string): Certificate[] {
  try {
    const bundle = readCertificates(withPlainLines(bytes.toString('latin1')))
    return bundle.length > 0 ? bundle : [readCertificate(bytes)]
  } catch {
    throw notReadable(path, bytes, 'certificate')
  }
}

/** Reads the certificates that this CA revoked before its import: they stay revoked. Refuses the list of another CA. */
export async function readForeignCrl(path: string, ca: Certificate): Promise<Revocation[]> {
  const crl = readCrl(await readBytes(path), path)
  if (await crlSignedBy(crl.der, ca)) return crl.revoked
  throw usageError(`${path} is the revocation list of another CA, not of "${ca.subject}"`)
}
