import { exitCode } from '#base/errors.ts'
import { errorOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { listenersOf, type Listener } from '#inventory/network/listeners.ts'
import { listensOf } from '#inventory/network/urls.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { absentAddresses } from '#observe/network/missing-addresses.ts'
import { takenPorts } from '#observe/network/port-conflicts.ts'
import type { ReachedHost } from '#observe/state.ts'

/** Checks that the member can listen on its ports and addresses. */
export function networkProblems(cluster: Cluster, node: Node, on: ReachedHost): Problem[] {
  return [...portProblems(cluster, node, on), ...addressProblems(node, on)]
}

/** Another etcd may run on the host, if it uses none of this member's ports, paths and units. */
function portProblems(cluster: Cluster, node: Node, on: ReachedHost): Problem[] {
  const isOurs = ownershipOf(cluster, on, 'unit').kind === 'ours'
  if (isOurs && on.process === undefined && restartsRepeatedly(on)) return []
  const metrics = on.process?.environment['ETCD_LISTEN_METRICS_URLS'] ?? ''
  const open = [
    ...new Set(listenersOf({ ...node, settings: { 'listen-metrics-urls': metrics } }).map(({ port }) => port)),
  ]
  const isOpenAlready = ({ what, port }: Pick<Listener, 'what' | 'port'>): boolean =>
    isOurs && on.process !== undefined && (what !== 'metrics' || open.includes(port))
  const taken = takenPorts(node, on.listening).filter((each) => !isOpenAlready(each))
  return taken.map(({ what, port }) =>
    errorOn(node.name, {
      code: 'port-in-use',
      message: `another program uses the ${what} port ${port}`,
      tried: 'read /proc/net/tcp',
      answered: on.holders,
      next: [`stop that program, or set ${keyOf(what)} in the inventory`],
      exitCode: exitCode.failed,
    }),
  )
}

function keyOf(what: Listener['what']): string {
  return what === 'metrics' ? "another port in settings: { 'listen-metrics-urls': … }" : `${what}.port`
}

function addressProblems(node: Node, on: ReachedHost): Problem[] {
  const own = [...listensOf(node.peer), ...listensOf(node.client)]
  // A running member proves that it can listen there, for example with ip_nonlocal_bind.
  const listensAlready = on.process?.environment['ETCD_LISTEN_METRICS_URLS'] === node.settings['listen-metrics-urls']
  const metrics = listenersOf(node).flatMap(({ what, listen }) =>
    what === 'metrics' && !listensAlready && !own.includes(listen) ? [listen] : [],
  )
  const refused = (address: string, next: string[]): Problem =>
    errorOn(node.name, {
      code: 'address-missing',
      message: `the host does not have the address ${address}, on which etcd must listen`,
      tried: 'read the addresses of its interfaces',
      answered: on.addresses.map(({ address }) => address).join(', '),
      next,
    })
  return [
    ...absentAddresses(own, on).map((address) =>
      refused(address, [
        'correct the address in the inventory',
        'behind NAT: set peer.listen and client.listen to an address of the host',
      ]),
    ),
    ...absentAddresses(metrics, on).map((address) =>
      refused(address, [
        `${address} is in listen-metrics-urls: use 0.0.0.0 there, or set the URL of each member in nodes.NAME.settings`,
      ]),
    ),
  ]
}

/** A member that systemd keeps restarting may show ports but no process, as these are read one after the other. */
function restartsRepeatedly({ unit, holders }: ReachedHost): boolean {
  return unit.active === 'activating' && !/\(\("(?!etcd")/.test(holders)
}
