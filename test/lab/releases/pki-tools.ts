import { join } from 'node:path'

import { unpackedPackages } from './unpacked.ts'
import { architecture } from './versions.ts'

/** Tools that are often used to create the CA of a cluster. */
export interface PkiTools {
  cfssl: string
  cfssljson: string
  easyrsa: string
}

/** Unpacks Debian's cfssl and easy-rsa, or returns the reason why they are not available. */
export async function preparePkiTools(): Promise<PkiTools | { reason: string }> {
  const unpacked = await unpackedPackages('pki-tools', [`golang-cfssl:${architecture}`, 'easy-rsa'])
  if ('reason' in unpacked) return unpacked
  const bin = (name: string): string => join(unpacked.folder, 'usr/bin', name)
  const easyrsa = join(unpacked.folder, 'usr/share/easy-rsa/easyrsa')
  return { cfssl: bin('cfssl'), cfssljson: bin('cfssljson'), easyrsa }
}
