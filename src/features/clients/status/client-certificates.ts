import { suggest } from '#base/suggest.ts'
import { usableClients } from '#desired/revoked-clients.ts'
import type { Cluster } from '#inventory/model.ts'
import { followsLifetime } from '#observe/follows-lifetime.ts'
import { certificateAtClient } from '#pki/certificate-at-client.ts'
import { daysLeft, isDueByHand, isLongLived } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StatusSection } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'
import { expiryText } from '#ui/units.ts'

/**
 * The certificate of a client whose files the user copies by hand (it has no `deliver` in the inventory). The client's
 * machines are unknown, so this is the last certificate that the user got from `pki/`.
 */
export interface ClientCertificateStatus {
  client: string
  notAfter: string
  daysLeft: number
  /** It is time to replace the certificate. */
  due: boolean
  /** The command that gives the user the next certificate. */
  next: string
}

interface Json {
  clientCertificates?: ClientCertificateStatus[]
}

/** The part of `status` that warns before these certificates expire. */
export const clientCertificatesSection: StatusSection<Json, ClientCertificateStatus[]> = {
  read: ({ cluster }, pki, observed) =>
    Promise.resolve(clientCertificateStatuses(cluster, pki, new Date(), followsLifetime({ cluster, observed }))),
  evaluate: (_, statuses = []) => ({ json: statuses.length === 0 ? {} : { clientCertificates: statuses } }),
  needsAttention: ({ clientCertificates: all = [] }) => all.some(({ due }) => due),
  lines: clientLines,
  expiries: ({ clientCertificates: all = [] }) =>
    all.map(({ client, notAfter }) => ({ host: 'its machines', use: `client ${client}`, notAfter })),
}

/**
 * Returns the status of each client whose files the user copies. A certificate is due in the last third of its life,
 * but at most a year ahead. It is also due in its last 30 days, unless `byLifetime` says that short-lived certificates
 * are normal in this cluster.
 */
export function clientCertificateStatuses(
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
      // `pki/` already has a newer certificate, which the user has not exported yet.
      const isRenewed = newest.serial !== leaf.serial
      // If the newest certificate is long-lived and the client still has a short one, it is due now: such a cluster may
      // be left alone for years.
      const awaitsLongLived = isLongLived(newest.certificate) && !isLongLived(certificate)
      const next = isRenewed ? suggest`certs export ${client} --format pem` : suggest`certs issue ${client}`
      return [
        {
          client,
          notAfter: certificate.notAfter.toISOString(),
          daysLeft: daysLeft(certificate, now),
          due: awaitsLongLived || isDueByHand(certificate, now, byLifetime),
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
