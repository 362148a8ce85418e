import { readCrl, type Crl } from '#pki/revocation/read-crl.ts'
import type { ReachedHost } from './state.ts'

/** An unreadable CRL is replaced, because etcd refuses all clients with it. */
export function revocationListOn(hostState: ReachedHost, path: string): Crl | undefined {
  const text = hostState.files.get(path)?.text
  if (text === undefined) return undefined
  try {
    return readCrl(Buffer.from(text, 'base64'))
  } catch {
    return undefined
  }
}
