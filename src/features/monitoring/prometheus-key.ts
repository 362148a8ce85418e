import { suggest } from '#base/suggest.ts'
import { prometheusName as name } from '#desired/client-certificate.ts'
import type { Cluster, Delivery } from '#inventory/model.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StatusSection, StatusWarning } from '#session/status-section.ts'

export const prometheusKeySection: StatusSection<object, StatusWarning[]> = {
  read: ({ cluster }, pki) => Promise.resolve(prometheusKeyWarnings(cluster, pki, new Date())),
  evaluate: (_, warnings = []) => ({ json: {}, warnings }),
  needsAttention: () => false,
  lines: () => [],
}

/**
 * The delivery of Prometheus' certificate, if the user has declared it and `auth` grants it no rights. A scrape
 * configuration may name no other key.
 */
export function limitedDelivery(cluster: Cluster): Delivery | undefined {
  const cn = cluster.tls.clients[name]?.cn
  return cn !== undefined && hasNoRights(cluster, cn || undefined)
    ? cluster.deliveries?.find(({ client }) => client === name)
    : undefined
}

/** Warns of valid certificates of Prometheus, which `monitoring` has handed out up to 1.4.0. */
export function prometheusKeyWarnings(cluster: Cluster, store: PkiStore | undefined, now: Date): StatusWarning[] {
  if (store === undefined || cluster.tls.mode !== 'mutual') return []
  const valid = store.issued
    .filter((leaf) => leaf.kind === 'client' && leaf.name === name)
    .filter(({ ca, serial }) => store.trusted.includes(ca) && !store.isRevoked(serial))
    .map((leaf) => store.load(leaf).certificate)
    .filter(({ notAfter }) => notAfter > now)
  const opensData = valid.some((certificate) => !hasNoRights(cluster, certificate.name.cn))
  const isDeclared = Object.hasOwn(cluster.tls.clients, name)
  if (valid.length === 0 || (isDeclared && !opensData)) return []
  return [
    {
      code: 'prometheus-has-key',
      host: undefined,
      message: opensData
        ? `the key of the client ${name} can read and change data, although metrics need no key`
        : `the client ${name} has a key for the client port, although metrics need no key`,
      next: [
        `give Prometheus a configuration without it: ${suggest`monitoring --out DIR`}`,
        `then ${isDeclared ? `remove tls.clients.${name} from the inventory, and ` : ''}end the key: ${suggest`certs revoke ${name}`}`,
      ],
      severity: opensData ? 'attention' : 'note',
    },
  ]
}

function hasNoRights({ auth }: Cluster, cn: string | undefined): boolean {
  if (auth === undefined || cn === 'root') return false
  const roles = Object.entries(auth.users).flatMap(([user, each]) => (user === cn ? each.roles : []))
  // A role that `auth.roles` does not define counts as having rights, because it may be the built-in role root.
  return roles.every(
    (role) => Object.hasOwn(auth.roles, role) && Object.values(auth.roles[role] ?? {}).flat().length === 0,
  )
}
