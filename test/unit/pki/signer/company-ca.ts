import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { openssl, temporaryFolder } from '../openssl.ts'

/** A root and an issuing CA made by OpenSSL, in a directory that no controller has. */
export interface CompanyCa {
  folder: string
  root: string
  issuing: string
  key: string
  /** The root first, as many CAs publish it. */
  chain: string
  /** Signs like a CA that copies the request. `more` are further options of `openssl x509`. Returns PEM. */
  sign(request: string, ...more: string[]): string
  /** The same as a value of `signWith`. */
  signWith(...more: string[]): string[]
}

export function companyCa(name = 'Example'): CompanyCa {
  const folder = temporaryFolder()
  const at = (file: string): string => join(folder, file)
  const make = (file: string, cn: string, ...more: string[]): void => {
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', at(`${file}.key`)]
    const about = ['-subj', `/O=${name}/CN=${cn}`, '-days', '1000', '-addext', 'keyUsage=critical,keyCertSign,cRLSign']
    openssl('req', '-x509', ...key, ...about, '-out', at(`${file}.pem`), ...more)
  }
  make('root', `${name} Root`)
  make('issuing', `${name} Issuing CA`, '-CA', at('root.pem'), '-CAkey', at('root.key'))
  writeFileSync(at('chain.pem'), ['root.pem', 'issuing.pem'].map((file) => readFileSync(at(file), 'utf8')).join(''))
  const options = (request: string, more: readonly string[]): string[] => {
    const ca = ['-CA', at('issuing.pem'), '-CAkey', at('issuing.key')]
    return ['x509', '-req', '-in', request, ...ca, '-days', '365', '-copy_extensions', 'copy', ...more]
  }
  return {
    folder,
    root: at('root.pem'),
    issuing: at('issuing.pem'),
    key: at('issuing.key'),
    chain: at('chain.pem'),
    sign: (request, ...more) => openssl(...options(request, more)),
    signWith: (...more) => ['openssl', ...options('{request}', more)],
  }
}

/** Options with which OpenSSL sets these extensions, whatever the request has. */
export function withExtensions(...lines: string[]): string[] {
  const file = join(temporaryFolder(), 'extensions')
  writeFileSync(file, `${lines.join('\n')}\n`)
  return ['-extfile', file]
}
