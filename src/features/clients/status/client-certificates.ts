import { usableClients } from '../../../desired/revoked-clients.ts'
import type { Cluster } from '../../../inventory/model.ts'
import { handedOut } from '../../../pki/handed-out.ts'
import { daysLeft, isDue } from '../../../pki/reissue.ts'
import type { PkiStore } from '../../../pki/store.ts'

/** The certificate of a client without `deliver`. Its machines are unknown, so this is the last one that the user got from `pki/`. */
export interface ClientCertificateStatus {
  client: string
  notAfter: string
  daysLeft: number
  due: boolean
  /** The command that gives the user the next certificate. */
  next: string
}

export function clientCertificates(
  { tls, deliveries = [] }: Cluster,
  store: PkiStore | undefined,
  now: Date,
): ClientCertificateStatus[] {
  if (store === undefined || tls.mode === 'off') return []
  return usableClients(store)
    .filter((name) => !deliveries.some(({ client }) => client === name))
    .flatMap((client) => {
      const leaf = handedOut(store, client)
      if (leaf === undefined) return []
      const { certificate } = leaf
      const days = daysLeft(certificate, now)
      if (days < -forgottenAfterDays && !Object.hasOwn(tls.clients, client)) return []
      const isRenewed = (store.leaf(client, 'client') ?? leaf).serial !== leaf.serial
      const next = `etcd-deploy certs ${isRenewed ? `export ${client} --format pem` : `issue ${client}`}`
      return [
        { client, notAfter: certificate.notAfter.toISOString(), daysLeft: days, due: isDue(certificate, now), next },
      ]
    })
}

/** A client that is not in the inventory, and has had no valid certificate for so long, is no longer in use. */
const forgottenAfterDays = 7
