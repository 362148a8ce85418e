import { suggest } from '#base/suggest.ts'
import { usableClients } from '#desired/revoked-clients.ts'
import type { Cluster } from '#inventory/model.ts'
import { followsLifetime } from '#observe/follows-lifetime.ts'
import { certificateAtClient } from '#pki/certificate-at-client.ts'
import { daysLeft, isDueByHand, isLong } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StatusSection } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'
import { expiryText } from '#ui/units.ts'

/**
 * The certificate of a client without `deliver`. The client's machines are unknown, so this is the last certificate
 * that the user got from `pki/`.
 */
export interface ClientCertificateStatus {
  client: string
  notAfter: string
  daysLeft: number
  due: boolean
  /** The command that gives the user the next certificate. */
  next: string
}

interface Json {
  clientCertificates?: ClientCertificateStatus[]
}

export const clientCertificatesSection: StatusSection<Json, ClientCertificateStatus[]> = {
  read: ({ cluster }, pki, observed) =>
    Promise.resolve(clientCertificates(cluster, pki, new Date(), followsLifetime({ cluster, observed }))),
  evaluate: (_, found = []) => ({ json: found.length === 0 ? {} : { clientCertificates: found } }),
  needsAttention: ({ clientCertificates: all = [] }) => all.some(({ due }) => due),
  lines: clientLines,
  expiries: ({ clientCertificates: all = [] }) =>
    all.map(({ client, notAfter }) => ({ host: 'its machines', use: `client ${client}`, notAfter })),
}

export function clientCertificates(
  { tls, deliveries = [] }: Cluster,
  store: PkiStore | undefined,
  now: Date,
  byLifetime = false,
): ClientCertificateStatus[] {
  if (store === undefined || tls.mode === 'off') return []
  return usableClients(store)
    .filter((name) => !deliveries.some(({ client }) => client === name))
    .flatMap((client) => {
      const leaf = certificateAtClient(store, client)
      if (leaf === undefined) return []
      const { certificate } = leaf
      const newest = store.leaf(client, 'client') ?? leaf
      const isRenewed = newest.serial !== leaf.serial
      // A cluster with long certificates may be left alone for years, so a client must not keep a short one.
      const lacksLong = isLong(newest.certificate) && !isLong(certificate)
      const next = isRenewed ? suggest`certs export ${client} --format pem` : suggest`certs issue ${client}`
      return [
        {
          client,
          notAfter: certificate.notAfter.toISOString(),
          daysLeft: daysLeft(certificate, now),
          due: lacksLong || isDueByHand(certificate, now, byLifetime),
          next,
        },
      ]
    })
}

function clientLines({ clientCertificates: all = [] }: Json, colors: Colors): string[] {
  return all
    .filter(({ due }) => due)
    .flatMap(({ client, notAfter, daysLeft: days, next }) => {
      return [
        markedLine('!', null, `the client certificate of ${client} ${expiryText(days, notAfter)}`, colors),
        `    write the next one, and copy it to the client: ${next}`,
        `    if the client is gone: ${suggest`certs revoke ${client}`}`,
      ]
    })
}
