import { readCertificates, type Certificate } from '#pki/certificate.ts'
import type { ReachedHost } from './state.ts'

/** Returns the certificates in a file of a host, or none if the file is missing or damaged. */
export function certificatesInHostFile(host: ReachedHost, path: string): Certificate[] {
  const text = host.files.get(path)?.text
  if (text === undefined) return []
  try {
    return readCertificates(text)
  } catch {
    return []
  }
}
