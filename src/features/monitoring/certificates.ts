import { join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { suggest } from '#base/suggest.ts'
import { prometheusName as name } from '#desired/client-certificate.ts'
import { confirmOverwrite } from '#features/certificates/api.ts'
import { bundleOf } from '#pki/certificate.ts'
import { needStore, type LocalSession } from '#session/local-session.ts'
import type { TlsFiles } from './scrape.ts'

/** Returns the paths of the files that Prometheus needs for https. Writes at most the CA into `out`, and never a key. */
export async function writeCertificates(session: LocalSession, out: string, dir: string): Promise<TlsFiles> {
  const { cluster, printNote } = session
  const delivery = cluster.deliveries?.find(({ client }) => client === name)
  if (delivery !== undefined) {
    const path = (file: string): string => join(delivery.directory, file)
    printNote(`${suggest`up`} delivers the certificate of ${name} to ${delivery.directory}`)
    return { ca_file: path('ca.crt'), cert_file: path(`${name}.crt`), key_file: path(`${name}.key`) }
  }
  const store = needStore(session)
  await confirmOverwrite(session, store, out, name)
  writeFiles([{ path: join(out, 'ca.crt'), content: bundleOf(store.clientTrust()), publicMode: 0o644 }])
  printNote(`${out}: ca.crt`)
  return { ca_file: join(dir, 'ca.crt') }
}
