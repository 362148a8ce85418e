import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { bundleOf } from '#pki/certificate.ts'
import { openPki } from '#pki/open.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import type { Tls } from '../../instruments/grpc.ts'
import type { Site } from './site.ts'

export async function openSiteStore({ pki }: Site): Promise<PkiStore> {
  const store = await openPki(pki, 'test')
  if (store === undefined) throw new Error('pki/ does not exist')
  return store
}

/** Returns the client certificate signed by CA generation `ca`, or by the present CA. */
export async function clientLeaf(site: Site, name: string, ca?: number): Promise<StoredLeaf> {
  const leaf = (await openSiteStore(site)).leaf(name, 'client', ca)
  if (leaf === undefined) throw new Error(`pki/ has no certificate of ${name}`)
  return leaf
}

/** Returns what a client has if it got its files when it was set up, and nothing since. */
export async function loadClientTls(site: Site, name: string, ca?: number): Promise<Required<Tls>> {
  const { certificate, key } = await clientLeaf(site, name, ca)
  return { ca: bundleOf((await openSiteStore(site)).clientTrust()), cert: certificate.pem, key: key.reveal() }
}

/** Reads a file that a pause tells the user to distribute to clients. */
export function clientFile({ pki }: Site, name: string): string {
  return readFileSync(join(pki, 'test', 'clients', name), 'utf8')
}
