import { exitCode } from '#base/errors.ts'
import { errorOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { listenersOf, type Listener } from '#inventory/network/listeners.ts'
import { listensOf } from '#inventory/network/urls.ts'
import { ownershipOf } from '#observe/foreign/ownership.ts'
import { openingCommand } from '#observe/network/firewall.ts'
import { absentAddresses } from '#observe/network/missing-addresses.ts'
import { takenPorts } from '#observe/network/port-conflicts.ts'
import { reached, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { leadsBack } from './addresses/loopback.ts'
import { peerNameProblems } from './addresses/peer-names.ts'

/** Checks that the member can listen on its ports and addresses, and reach its peers. */
export function networkProblems(cluster: Cluster, node: Node, on: ReachedHost, observed: ObservedState): Problem[] {
  return [
    ...portProblems(cluster, node, on),
    ...addressProblems(node, on),
    ...peerNameProblems(cluster, node, on, observed),
    ...peerProblems(cluster, node, on, observed),
  ]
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

/** Skips unreachable peers, and peers that lack their own address: another check reports those. */
function peerProblems(cluster: Cluster, node: Node, on: ReachedHost, observed: ObservedState): Problem[] {
  const { name } = node
  const isBehind = (other: string): boolean =>
    cluster.nodes.some((there) => there.name === other && leadsBack(node, there))
  return [...on.peers]
    .filter(([other, state]) => (state !== 'open' || isBehind(other)) && hasItsAddress(cluster, other, observed))
    .map(([other, state]) => {
      const there = cluster.nodes.find((node) => node.name === other)
      const peer = there?.peer
      if (isBehind(other))
        return errorOn(name, {
          message: `${name} cannot reach ${other} at ${peer?.address}: this address leads back to ${name} itself`,
          tried: 'compare the addresses in the inventory',
          next: `set the address of ${other} to one at which the other hosts reach it`,
        })
      if (state === 'unresolved')
        return errorOn(name, {
          code: 'peer-name-unknown',
          message: `${name} cannot resolve ${peer?.address}, the peer address of ${other}`,
          tried: `getent ahosts ${peer?.address}`,
          next: 'add the name to DNS or to /etc/hosts on all hosts, or correct it in the inventory',
        })
      if (state === 'unroutable')
        return errorOn(name, {
          code: 'peer-no-route',
          message: `${name} has no route to ${peer?.address}, the peer address of ${other}`,
          tried: `connect to ${peer?.address}:${peer?.port} from ${name}`,
          next: `compare \`ip route\` on ${name} with the address; if the hosts have both, use their IPv4 or their IPv6 addresses for all`,
        })
      const on = reached(observed, other)
      return errorOn(name, {
        code: 'peer-port-blocked',
        message: `${name} cannot connect to the peer port of ${other}: ${
          state === 'rejected' ? 'a firewall rejects it' : 'no answer, so it is probably blocked'
        }`,
        tried: `connect to ${peer?.address}:${peer?.port} from ${name}`,
        answered:
          state === 'rejected'
            ? 'No route to host (a free port would refuse)'
            : 'nothing within 2 s (a free port would refuse at once)',
        next: there === undefined || on === undefined ? [] : waysToOpen(there, on),
      })
    })
}

function hasItsAddress(cluster: Cluster, name: string, observed: ObservedState): boolean {
  const [node, host] = [cluster.nodes.find((each) => each.name === name), reached(observed, name)]
  return node !== undefined && host !== undefined && absentAddresses([node.peer.listen], host).length === 0
}

/** etcd-deploy never changes a firewall; it only shows the command that opens the port. */
function waysToOpen(there: Node, on: ReachedHost): string[] {
  const opening = openingCommand(there, on)
  const port = `open TCP port ${there.peer.port} on ${there.name} for all members`
  if (opening !== undefined)
    return [`${port}; ${opening.firewall} is active there: ${opening.command}`, 'then run the same command again']
  if (on.firewall?.kind === 'none')
    return [
      `${port}: no firewall is active on the host itself, so check the network between the hosts (security group, router)`,
    ]
  return [`${port} (firewall, security group)`]
}

/** A member that systemd keeps restarting may show ports but no process, as these are read one after the other. */
function restartsRepeatedly({ unit, holders }: ReachedHost): boolean {
  return unit.active === 'activating' && !/\(\("(?!etcd")/.test(holders)
}
