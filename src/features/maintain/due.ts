import { dueForRenewal } from '#features/certificates/api.ts'
import { canDefragment, checkDefrag, defragStopsUnits, mostlyUnused } from '#features/space/api.ts'
import type { CurrentStatus } from '#features/status/api.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { PkiStore } from '#pki/store.ts'

/** The work that is due in one run of `maintain`. */
export interface Due {
  /** The certificates to renew, such as `node1 (server)`. */
  renew: string[]
  /** The clients whose machines lack the newest files, such as `patroni on db1`. */
  deliver: string[]
  defragment: NodeName[]
}

export function dueWork(cluster: Cluster, store: PkiStore, { status, observed }: CurrentStatus): Due {
  const mayDefragment = status.operation === null && status.brokenLinks.length === 0 && canDefragment(cluster, observed)
  const outdated = (status.deliveries ?? []).filter(
    ({ client, host, differs }) =>
      differs !== null && cluster.deliveries?.some((each) => each.client === client && each.machine.name === host),
  )
  return {
    renew: dueForRenewal(cluster, store, observed),
    deliver: outdated.map(deliveryName),
    defragment: mayDefragment
      ? mostlyUnused(observed).filter(
          (name) => checkDefrag(cluster, name, observed).length === 0 && !defragStopsUnits(observed).includes(name),
        )
      : [],
  }
}

export function deliveryName({ client, host }: { client: string; host: string }): string {
  return `${client} on ${host}`
}

/** One line for each kind of work, such as `renew node1 (server)`. */
export function dueLines(due: Due): string[] {
  return (['renew', 'deliver', 'defragment'] as const)
    .filter((work) => due[work].length > 0)
    .map((work) => `${work} ${due[work].join(', ')}`)
}

/**
 * Removes the parts of the inventory that `up` may not have applied yet, so that a renewal does not apply them:
 * revocations, and deliveries to machines that have no certificate.
 */
export function withoutUnapplied(cluster: Cluster, { status }: CurrentStatus): Cluster {
  const deliveries = cluster.deliveries?.filter(({ client, machine, directory }) => {
    const delivery = status.deliveries?.find(
      (each) => each.client === client && each.host === machine.name && each.directory === directory,
    )
    // Keep it if the machine has a certificate (`notAfter`), or may have one because it could not be read (`notSeen`).
    return delivery !== undefined && (delivery.notAfter !== null || delivery.notSeen !== null)
  })
  return { ...cluster, tls: { ...cluster.tls, revoked: [] }, ...(deliveries && { deliveries }) }
}
