import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname } from 'node:path'

import { localPath } from '#inventory/paths/local-path.ts'
import { isSameCa, readCertificates } from '#pki/certificate.ts'
import { digestOf } from '../files.ts'
import { caIn, signerIn, type WrittenInventory } from '../inventory.ts'
import type { Outdated } from './compare.ts'
import { sharedValues, type InventoryValues } from './values.ts'

/**
 * A signer is an external CA that issues the cluster's certificates through a program (`tls.signer`). Returns whether
 * the inventory that was last applied has another certificate for it than the local file.
 */
export function hasNewCa({ localInventory, values }: Outdated): boolean {
  const ca = signerIn(values)?.ca
  return ca !== undefined && ca !== signerIn(sharedValues(localInventory))?.ca
}

/**
 * Whether the applied inventory names another signer, for which the local program cannot sign. A renewed certificate of
 * the same CA is no other signer.
 */
export function hasNewSigner(outdated: Outdated): boolean {
  if (!hasNewCa(outdated)) return false
  const [localCa, applied] = [outdated.localInventory, outdated.applied].map(
    ({ signerCa }) => signerCa && readCertificates(signerCa)[0],
  )
  return !localCa || !applied || !isSameCa(localCa, applied)
}

/** The keys of `tls.signer` that belong to one controller. */
export function signerAccess({ value }: WrittenInventory): InventoryValues {
  const { ca, signWith, timeout } = signerIn(value) ?? {}
  return { ca, signWith, timeout }
}

export function caFileName(ca: string): string {
  return `signer-${digestOf(Buffer.from(ca)).slice(0, 8)}.crt`
}

/**
 * Decides where to put the signer's CA of the applied inventory on this controller. Returns the value for
 * `tls.signer.ca` in `file`, and the file to write. That file lies below the inventory's directory, and replaces at
 * most the CA at `previous`.
 */
export function chooseSignerCaPath(
  { signerCa, value }: WrittenInventory,
  file: string,
  previous?: string,
): { ca: string | undefined; files: { path: string; content: string; publicMode: number }[] } {
  const named = signerIn(value)?.ca
  const pathOf = (name: string): string => localPath(name, homedir(), dirname(file))
  if (named === undefined || signerCa === undefined || caIn(pathOf(named)) === signerCa) return { ca: named, files: [] }
  const isSafeRelativePath = /^(\.\/)?(\w[\w.-]*\/)*\w[\w.-]*\.(crt|pem|cer)$/.test(named)
  const ca =
    isSafeRelativePath && (!existsSync(pathOf(named)) || pathOf(named) === previous) ? named : caFileName(signerCa)
  return { ca, files: [{ path: pathOf(ca), content: signerCa, publicMode: 0o644 }] }
}
