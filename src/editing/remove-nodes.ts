import { pathText } from '#inventory/mistakes/describe.ts'
import type { Cluster, Delivery, Node, NodeName } from '#inventory/model.ts'
import { sameEndpoints } from '#inventory/move.ts'
import type { Edited } from '#inventory/source/edit.ts'
import { nodeEntry } from '#inventory/source/node-entry.ts'
import { removeFromSource } from '#inventory/source/remove.ts'
import { withoutEdit, type ReplacedLines } from '#inventory/source/replaced-lines.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { changeInventoryFile, type Editing } from './edit.ts'

/**
 * Deletes nodes from the inventory file. If code creates the nodes, this returns `computed` and prints a warning with
 * the edits that the user must make.
 */
export async function removeFromInventory(
  session: Editing,
  nodes: readonly Node[],
  beforeWriting: (replaced: ReplacedLines) => Promise<void>,
  { isConfirmed = false } = {},
): Promise<'edited' | 'computed'> {
  const { deliveries = [] } = session.cluster
  const isRemoved = ({ machine }: Delivery): boolean => nodes.some(({ name }) => name === machine.name)
  // Also delete the nodes from the machines that get client certificates (`deliver.to`): without its node, such a name
  // would mean an SSH host. The last entry is deleted first, so that the others keep their indexes.
  const deliveryPaths = [...Map.groupBy(deliveries, ({ client }) => client)].flatMap(([client, all]) =>
    all
      .flatMap((each, index) => (isRemoved(each) ? [['tls', 'clients', client, 'deliver', 'to', index]] : []))
      .toReversed(),
  )
  const paths = [...nodes.map(({ name }) => ['nodes', name]), ...deliveryPaths]
  // The edited file must describe exactly this cluster.
  const expected = comparableText(nodes.reduce((rest, { name }) => afterRemovalOf(rest, name), session.cluster))
  const { kind } = await changeInventoryFile(session, {
    edit: (source) =>
      paths.reduce<Edited>((last, path) => (last.kind === 'edited' ? removeFromSource(last.text, path) : last), {
        kind: 'edited',
        text: source,
      }),
    toMake: paths.map((path) => `delete ${pathText(path)} from it`),
    outdated: nodes.flatMap(({ peer, client, ssh, sans }) => [
      peer.address,
      client.address,
      ssh.host,
      ...client.advertise,
      ...sans,
    ]),
    leadsTo: (cluster) => comparableText(cluster) === expected,
    isConfirmed,
    beforeWriting,
  })
  return kind
}

/** The cluster that the inventory describes once `removeFromInventory` has deleted this node. */
export function afterRemovalOf(cluster: Cluster, name: NodeName): Cluster {
  const deliveries = cluster.deliveries?.filter(({ machine }) => machine.name !== name)
  return { ...withoutNode(cluster, name), ...(deliveries && { deliveries }) }
}

/**
 * Everything in the inventory that matters for the hosts. `found` is left out, as it is observed and not in the file.
 */
function comparableText({ file: _, warnings: __, nodes, deliveries = [], ...cluster }: Cluster): string {
  return JSON.stringify({ ...cluster, deliveries, nodes: nodes.map(({ found: ___, ...node }) => node) })
}

/**
 * Restores the nodes that `removeFromInventory` has deleted, from the lines that it has replaced (`edit`). If this is
 * impossible, prints the entries to add.
 */
export async function returnToInventory(
  session: Editing,
  removed: readonly Node[],
  edit: ReplacedLines | undefined,
): Promise<void> {
  const { nodes } = session.cluster
  const absent = removed.filter(
    ({ name, peer }) => !nodes.some((each) => each.name === name || each.peer.address === peer.address),
  )
  if (absent.length === 0) return
  const names = absent.map(({ name }) => name).join(', ')
  await changeInventoryFile(session, {
    edit: (source) => {
      const text = edit && withoutEdit(source, edit)
      return text === undefined
        ? {
            kind: 'computed',
            why:
              edit === undefined
                ? `this controller has no record of the entry of ${names}, so check its address`
                : `the lines around the entry of ${names} have changed since it was deleted`,
          }
        : { kind: 'edited', text }
    },
    toMake: absent.map((node) => `add ${node.name} to nodes again: ${nodeEntry(node.name, node)}`),
    outdated: [],
    // The stored lines may be code, so the user must agree before the edited file is imported to check it.
    insertsCode: true,
    leadsTo: (cluster) =>
      absent.every((node) => cluster.nodes.some((each) => each.name === node.name && sameEndpoints(each, node))),
  })
}
