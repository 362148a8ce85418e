import { usageError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Cluster, Subject } from '#inventory/model.ts'
import type { Certificate } from '#pki/certificate.ts'
import type { IssueTimes, LeafRequest } from '#pki/leaf.ts'
import { isAdminName } from '#pki/own-client.ts'
import { sansOf } from '#pki/sans.ts'
import { admittingNames } from './allowed-names.ts'

/**
 * The command-line options for a client certificate. Missing ones keep their current value. `cn: false` leaves out the
 * common name.
 */
export interface ClientCertificateFlags {
  cn?: string | false
  org?: string
  san?: readonly string[]
  days?: number
}

/**
 * Describes a client's next certificate. The inventory takes precedence over the options, and the options over the
 * previous certificate.
 */
export function clientRequest(
  cluster: Pick<Cluster, 'tls'> & Partial<Pick<Cluster, 'nodes'>>,
  name: string,
  wishes: ClientCertificateFlags,
  { before, ...times }: { before: Certificate | undefined } & IssueTimes,
): LeafRequest & { name: string } {
  refuseReserved(name)
  const { tls, nodes = [] } = cluster
  // If members restrict the host names of clients, add one that they allow.
  const sansWithAllowedName = (names: readonly string[]) =>
    sansOf([...names, ...admittingNames({ nodes }, 'client', names)])
  const common = { kind: 'client', name, key: tls.key, ...times } as const
  const declared = Object.hasOwn(tls.clients, name) ? tls.clients[name] : undefined
  if (declared !== undefined) {
    refuseOtherThanInventory(name, wishes)
    const { cn, days, ...subject } = declared
    return {
      ...common,
      ...clientSubject(name, cn, { ...tls.subject, ...subject }),
      ...sansWithAllowedName([]),
      days: wishes.days ?? days ?? tls.leafDays,
    }
  }
  const { cn: cnBefore, ...subjectBefore } = before?.name ?? {}
  const subject = before === undefined ? tls.subject : subjectBefore
  const sansBefore = before === undefined ? [] : [...before.dnsNames, ...before.ipAddresses]
  return {
    ...common,
    ...clientSubject(name, wishes.cn ?? (before === undefined ? name : (cnBefore ?? false)), {
      ...subject,
      ...(wishes.org !== undefined && { organization: wishes.org }),
    }),
    ...sansWithAllowedName(wishes.san ?? sansBefore),
    days: wishes.days ?? tls.leafDays,
  }
}

/**
 * If there is no common name, the OU names the client. Many TLS libraries reject an empty subject, and people could not
 * see whose certificate it is.
 */
export function clientSubject(name: string, cn: string | false, subject: Subject): Pick<LeafRequest, 'cn' | 'subject'> {
  return cn === false ? { cn: undefined, subject: { organizationalUnit: name, ...subject } } : { cn, subject }
}

export function refuseReserved(name: string): void {
  if (!isAdminName(name)) return
  throw usageError(
    `${name} is a certificate of etcd's administrator: it is not available to clients`,
    `${suggest`rotate-certs --only client`} renews it.`,
  )
}

/**
 * Refuses options for a client that the inventory defines, because the next `up` would replace the resulting
 * certificate.
 */
function refuseOtherThanInventory(name: string, { cn, org, san }: ClientCertificateFlags): void {
  if (cn === undefined && org === undefined && san === undefined) return
  throw usageError(
    `the inventory defines the certificate of ${name}`,
    `Change tls.clients in the inventory; for ${name}, only --days is allowed.`,
  )
}

/** Up to etcd-deploy 1.4.0, the command `monitoring` issued a client certificate with this name. */
export const prometheusName = 'prometheus'
