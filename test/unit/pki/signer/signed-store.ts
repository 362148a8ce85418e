import { join } from 'node:path'

import type { Signer } from '#inventory/model.ts'
import type { LeafRequest } from '#pki/leaf.ts'
import { createPki, openPki } from '#pki/open.ts'
import type { PkiStore } from '#pki/store.ts'
import { temporaryFolder } from '../openssl.ts'
import { leafRequest, notBefore } from '../samples.ts'

export const ownCa = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays: 365 } as const

export function signerOf(settings: Pick<Signer, 'ca'> & Partial<Signer>): Signer {
  const usual = { isForChosen: false, names: 'all', timeoutMs: 30_000, folder: temporaryFolder() } as const
  return { ...usual, for: ['server', 'peer', 'client'], ...settings }
}

export function signedStore(signer: Signer | undefined, dir = join(temporaryFolder(), 'pki')): Promise<PkiStore> {
  return createPki(dir, 'prod', ownCa, notBefore, undefined, signer)
}

/** The same directory, as a later run with this signer in its inventory reads it. */
export async function reopened({ folder }: PkiStore, signer: Signer | undefined): Promise<PkiStore> {
  const store = await openPki(join(folder, '..'), 'prod', undefined, signer)
  if (store === undefined) throw new Error('the store is gone')
  return store
}

export const server: LeafRequest & { name: string } = { ...leafRequest(), name: 'node1' }
export const admin: LeafRequest & { name: string } = {
  ...leafRequest({ kind: 'client', cn: 'root', dnsNames: [], ipAddresses: [] }),
  name: 'admin',
}
