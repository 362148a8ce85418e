import type { Cluster } from '#inventory/model.ts'
import { reportEndpoints } from '#session/print-cluster.ts'
import type { Session } from '#session/session.ts'

/** Prints the endpoints after a change of members, without the nodes of the inventory that have yet to be added. */
export async function reportMemberEndpoints({ emit, state }: Session, cluster: Cluster): Promise<void> {
  const members = (await state.openPki())?.records.formed?.members ?? cluster.nodes
  const nodes = cluster.nodes.filter((node) => members.some(({ name }) => name === node.name))
  reportEndpoints(emit, { ...cluster, nodes })
}
