import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname } from 'node:path'

import { localPath } from '#inventory/paths/local-path.ts'
import { isSameCa, readCertificates } from '#pki/certificate.ts'
import { digestOf } from '../files.ts'
import { caIn, signerIn, type WrittenInventory } from '../inventory.ts'
import type { Outdated } from './compare.ts'
import { sharedValues, type Values } from './values.ts'

/** Whether the applied inventory has another certificate of a signer than the local one. */
export function hasNewCa({ own, values }: Outdated): boolean {
  const ca = signerIn(values)?.ca
  return ca !== undefined && ca !== signerIn(sharedValues(own))?.ca
}

/** Whether the local program cannot sign for the applied CA. A CA that only has a renewed certificate is the same. */
export function hasNewSigner(outdated: Outdated): boolean {
  if (!hasNewCa(outdated)) return false
  const [own, applied] = [outdated.own, outdated.applied].map(
    ({ signerCa }) => signerCa && readCertificates(signerCa)[0],
  )
  return !own || !applied || !isSameCa(own, applied)
}

/** The keys of `tls.signer` that belong to one controller. */
export function signerAccess({ value }: WrittenInventory): Values {
  const { ca, signWith, timeout } = signerIn(value) ?? {}
  return { ca, signWith, timeout }
}

export function caFileName(ca: string): string {
  return `signer-${digestOf(Buffer.from(ca)).slice(0, 8)}.crt`
}

/**
 * Chooses the value of `tls.signer.ca` with which the inventory `file` finds the CA of the applied one, and the file to
 * write. That file is below the inventory, and replaces at most the CA at `previous`.
 */
export function placeCa(
  { signerCa, value }: WrittenInventory,
  file: string,
  previous?: string,
): { ca: string | undefined; files: { path: string; content: string; mode: number }[] } {
  const named = signerIn(value)?.ca
  const pathOf = (name: string): string => localPath(name, homedir(), dirname(file))
  if (named === undefined || signerCa === undefined || caIn(pathOf(named)) === signerCa) return { ca: named, files: [] }
  const isPlain = /^(\.\/)?(\w[\w.-]*\/)*\w[\w.-]*\.(crt|pem|cer)$/.test(named)
  const ca = isPlain && (!existsSync(pathOf(named)) || pathOf(named) === previous) ? named : caFileName(signerCa)
  return { ca, files: [{ path: pathOf(ca), content: signerCa, mode: 0o644 }] }
}
