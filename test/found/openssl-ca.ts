import { mkdtempSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import type { ForeignPair } from '../integration/support/foreign-ca.ts'
import { mustRun } from '../lab/process.ts'

export interface OpensslCa extends ForeignPair {
  /** Writes FILE.crt and FILE.key on the controller. */
  issue(file: string, wanted: Wanted): Promise<ForeignPair>
}

export interface Wanted {
  /** In openssl's form, such as `/O=system:masters/CN=client`. */
  subject: string
  /** DNS names and IP addresses. */
  names?: readonly string[]
  /** The default is both. */
  usage?: 'serverAuth' | 'clientAuth'
  days: number
}

/** Makes a CA whose certificates can have any subject and purpose. */
export async function newOpensslCa(subject: string, days: number): Promise<OpensslCa> {
  const folder = mkdtempSync(join(tmpdir(), 'found-ca-'))
  // The settings of the machine would add extensions.
  writeFileSync(join(folder, 'openssl.cnf'), '[req]\ndistinguished_name = subject\n[subject]\n')
  const ca = pairAt(folder, 'ca')
  const create = async (pair: ForeignPair, about: Wanted, ...more: string[]): Promise<ForeignPair> => {
    const made = ['-subj', about.subject, '-days', String(about.days), '-keyout', pair.key, '-out', pair.cert]
    const key = ['-newkey', 'rsa:2048', '-noenc']
    await mustRun('openssl', ['req', '-x509', '-config', join(folder, 'openssl.cnf'), ...key, ...made, ...more])
    return pair
  }
  const extension = (text: string): string[] => ['-addext', text]
  const keyUsage = extension('keyUsage=critical,digitalSignature,keyEncipherment,keyCertSign')
  await create(ca, { subject, days }, ...extension('basicConstraints=critical,CA:TRUE'), ...keyUsage)
  return {
    ...ca,
    issue: async (file, wanted) => {
      const names = (wanted.names ?? []).map((name) => `${isIP(name) > 0 ? 'IP' : 'DNS'}:${name}`).join(',')
      return create(
        pairAt(folder, file),
        wanted,
        '-CA',
        ca.cert,
        '-CAkey',
        ca.key,
        ...extension('basicConstraints=CA:FALSE'),
        ...extension(`extendedKeyUsage=${wanted.usage ?? 'serverAuth,clientAuth'}`),
        ...(names === '' ? [] : extension(`subjectAltName=${names}`)),
      )
    },
  }
}

function pairAt(folder: string, name: string): ForeignPair {
  return { cert: join(folder, `${name}.crt`), key: join(folder, `${name}.key`) }
}
