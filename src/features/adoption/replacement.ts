import { refusedError } from '#base/errors.ts'
import { suggest, words } from '#base/suggest.ts'
import type { Node } from '#inventory/model.ts'
import { onlyEndpoints, endpointsAfterMove } from '#inventory/move.ts'
import { reached } from '#observe/state.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { confirmDifferences, type ConsentOptions } from './differences/consent.ts'
import { accessOption, compareMembers, futurePki, widerSockets } from './differences/differences.ts'
import type { UnmanagedMembers } from './during-adoption.ts'
import { tlsObstacles } from './obstacles/tls-obstacles.ts'
import { unknownIssuer } from './obstacles/unkept.ts'
import { pairsOf } from './survey/found-members.ts'

/**
 * Checks `member replace` for the member `name` while another tool still runs the members in `etcds`. etcd-deploy sets
 * the replacement up from the inventory, so it could admit other clients than they do. This asks for consent to such
 * differences, and refuses a TLS set-up that it cannot reproduce. `options.with` is the address of a new host.
 */
export async function confirmReplacement(
  {
    session,
    etcds,
    observed,
    store,
  }: Omit<UnmanagedMembers, 'session'> & { session: Pick<Session, 'cluster' | 'emit' | 'ask'> },
  name: string,
  options: ConsentOptions & CommonOptions & { with?: string },
): Promise<void> {
  const { cluster, emit } = session
  const pairs = pairsOf(cluster, etcds, observed)
  for (const { node, member } of pairs) {
    // `false` says that it is not the only member of the cluster.
    const [obstacle] = [...tlsObstacles(member.etcd, false), ...unknownIssuer(member, cluster)]
    if (obstacle === undefined) continue
    throw refusedError({
      host: node.name,
      message: `${obstacle.message}, so etcd-deploy cannot set ${name} up like it`,
      next: [`rebuild ${name} with the previous tool, or remove it: ${suggest`member remove ${name}`}`, obstacle.next],
    })
  }
  if (!etcds.has(name) && options.with === undefined && reached(observed, name)?.unit.loaded === false)
    emit({
      type: 'warning',
      host: name,
      message: 'if the previous tool still starts etcd on this host, that etcd would compete with the new member',
      next: ['disable its unit or remove its manifest there'],
    })
  const running = [...etcds.values()]
  // If the member is dead or moves to another host, it has no running process there to compare with. Then check only
  // whether it will listen on more addresses than the others.
  const notCompared =
    etcds.has(name) && options.with === undefined ? [] : cluster.nodes.filter((node) => node.name === name)
  const differences = [
    ...compareMembers(cluster, pairs, futurePki(cluster, running, { store })).differences,
    ...notCompared.flatMap((node) => widerSockets(movedTo(node, options.with), running)),
  ]
  if (!differences.some(({ access }) => access !== undefined)) return
  emit({ type: 'note', message: `${name} will run as the other members would after their conversion` })
  const moved = options.with !== undefined && words`--with ${options.with}`
  const command = suggest`member replace ${name} ${moved} ${accessOption}`
  await confirmDifferences(session, differences, options, command)
}

/** At an IP address the member listens only there, and at a DNS name on all addresses. */
function movedTo(node: Node, address: string | undefined): Node {
  return address === undefined
    ? node
    : { ...node, ...endpointsAfterMove(onlyEndpoints(node), { node: node.name, address }) }
}
