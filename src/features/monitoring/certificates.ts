import { join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { prometheusName as name } from '#desired/client-certificate.ts'
import { isTooShort } from '#desired/renewal.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import { confirmOverwrite, issueClient, writeClientFiles } from '#features/certificates/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { bundleOf } from '#pki/certificate.ts'
import { newestOf } from '#pki/client-files.ts'
import { isDue } from '#pki/reissue.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { needStore, type LocalSession } from '#session/local-session.ts'
import { targetOf, type TlsFiles } from './scrape.ts'

/** Writes what Prometheus needs for https into `out`, and returns the paths that these files have in `dir`. */
export async function writeCertificates(session: LocalSession, out: string, dir: string): Promise<TlsFiles> {
  const { cluster, printNote } = session
  const delivery = cluster.deliveries?.find(({ client }) => client === name)
  if (delivery !== undefined) {
    printNote(`${suggest`up`} delivers the certificate of ${name} to ${delivery.directory}`)
    return filesIn(delivery.directory)
  }
  const store = needStore(session)
  if (cluster.tls.mode === 'server') {
    await confirmOverwrite(session, store, out, name)
    writeFiles([{ path: join(out, 'ca.crt'), content: bundleOf(store.clientTrust()), mode: 0o644 }])
    printNote(`${out}: ca.crt`)
    return { ca_file: join(dir, 'ca.crt') }
  }
  if (isClientRevoked(store, { name, kind: 'client' }))
    throw refusedError({
      message: `the client certificate of ${name} is revoked`,
      next: `issue a new one with: ${suggest`certs issue ${name}`}`,
    })
  const leaf = newestOf(store, name)
  if (leaf === undefined || isOutdated(cluster, store, leaf)) await issueClient(session, name, {}, out)
  else {
    await confirmOverwrite(session, store, out, name)
    await writeClientFiles(session, store, leaf, out)
    printNote(`${out}: ca.crt, ${name}.crt and ${name}.key`)
  }
  printNote(
    `${name}.key also gives access to the data; to scrape without it, set 'listen-metrics-urls': 'http://0.0.0.0:2381'`,
  )
  printNote(`to renew the certificate on its machine automatically, set tls.clients.${name}.deliver`)
  return filesIn(dir)
}

/** Whether the command must issue a certificate for Prometheus. */
export function issuesCertificate(cluster: Cluster, store: PkiStore | undefined): boolean {
  const isScrapedByHttps = cluster.nodes.some((node) => targetOf(cluster, node).scheme === 'https')
  const isDelivered = cluster.deliveries?.some(({ client }) => client === name) === true
  const leaf = store && newestOf(store, name)
  const isMissing = store === undefined || leaf === undefined || isOutdated(cluster, store, leaf)
  return cluster.tls.mode === 'mutual' && isScrapedByHttps && !isDelivered && isMissing
}

function isOutdated({ tls }: Cluster, store: PkiStore, leaf: StoredLeaf): boolean {
  const days = tls.clients[name]?.days ?? tls.leafDays
  return isDue(leaf.certificate, new Date()) || isTooShort({ ...leaf, days }, store)
}

function filesIn(dir: string): TlsFiles {
  return { ca_file: join(dir, 'ca.crt'), cert_file: join(dir, `${name}.crt`), key_file: join(dir, `${name}.key`) }
}
