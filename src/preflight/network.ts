import { exitCode } from '#base/errors.ts'
import { errorOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { listenersOf, withMetricsPort, type NodeListener } from '#inventory/network/listeners.ts'
import { listensOf } from '#inventory/network/urls.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { absentAddresses } from '#observe/network/missing-addresses.ts'
import { takenPorts } from '#observe/network/port-conflicts.ts'
import type { ReachedHost } from '#observe/state.ts'

/** Checks that the member can listen on its ports and addresses. */
export function networkProblems(cluster: Cluster, node: Node, hostState: ReachedHost): Problem[] {
  const nodeWithMetrics = withMetricsPort(cluster, node)
  return [...portProblems(cluster, nodeWithMetrics, hostState), ...addressProblems(nodeWithMetrics, hostState)]
}

/**
 * Reports the member's ports that another program holds. Another etcd on the host is no problem if it uses other ports.
 */
function portProblems(cluster: Cluster, node: Node, hostState: ReachedHost): Problem[] {
  const isOurs = ownershipOf(cluster, hostState, 'unit').kind === 'ours'
  if (isOurs && hostState.process === undefined && restartsRepeatedly(hostState)) return []
  const metrics = hostState.process?.environment['ETCD_LISTEN_METRICS_URLS'] ?? ''
  const openMetricsPorts = [
    ...new Set(listenersOf({ ...node, settings: { 'listen-metrics-urls': metrics } }).map(({ port }) => port)),
  ]
  // Our running member holds its client and peer ports itself, and the metrics ports with which it was started.
  const isOpenAlready = ({ what, port }: Pick<NodeListener, 'what' | 'port'>): boolean =>
    isOurs && hostState.process !== undefined && (what !== 'metrics' || openMetricsPorts.includes(port))
  const taken = takenPorts(node, hostState.listening).filter((each) => !isOpenAlready(each))
  return taken.map(({ what, port }) =>
    errorOn(node.name, {
      code: 'port-in-use',
      message: `another program uses the ${what} port ${port}`,
      tried: 'read /proc/net/tcp',
      answered: hostState.holders,
      next: [
        `stop that program, or set ${what === 'metrics' && port === cluster.metricsPort ? 'another metricsPort' : keyOf(what)} in the inventory`,
      ],
      exitCode: exitCode.failed,
    }),
  )
}

function keyOf(what: NodeListener['what']): string {
  return what === 'metrics' ? "another port in settings: { 'listen-metrics-urls': … }" : `${what}.port`
}

function addressProblems(node: Node, hostState: ReachedHost): Problem[] {
  const listenAddresses = [...listensOf(node.peer), ...listensOf(node.client)]
  // A running member proves that it can listen there, for example with ip_nonlocal_bind.
  const listensAlready =
    hostState.process?.environment['ETCD_LISTEN_METRICS_URLS'] === node.settings['listen-metrics-urls']
  const metrics = listenersOf(node).flatMap(({ what, listen }) =>
    what === 'metrics' && !listensAlready && !listenAddresses.includes(listen) ? [listen] : [],
  )
  const refused = (address: string, next: string[]): Problem =>
    errorOn(node.name, {
      code: 'address-missing',
      message: `the host does not have the address ${address}, on which etcd must listen`,
      tried: 'read the addresses of its interfaces',
      answered: hostState.addresses.map(({ address }) => address).join(', '),
      next,
    })
  return [
    ...absentAddresses(listenAddresses, hostState).map((address) =>
      refused(address, [
        'correct the address in the inventory',
        'behind NAT: set peer.listen and client.listen to an address of the host',
      ]),
    ),
    ...absentAddresses(metrics, hostState).map((address) =>
      refused(address, [
        `${address} is in listen-metrics-urls: use 0.0.0.0 there, or set the URL of each member in nodes.NAME.settings`,
      ]),
    ),
  ]
}

/** A member that systemd keeps restarting may show ports but no process, as these are read one after the other. */
function restartsRepeatedly({ unit, holders }: ReachedHost): boolean {
  // `holders` is the output of `ss -p`, which names programs as `(("NAME"`. No program but etcd may hold the ports.
  return unit.active === 'activating' && !/\(\("(?!etcd")/.test(holders)
}
