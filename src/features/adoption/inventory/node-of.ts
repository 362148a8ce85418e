import type { Raw } from '#editing/answers.ts'
import { defaultOf } from '#etcd/releases/flag-defaults.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import { addressProblem, canonicalAddress } from '#inventory/network/address.ts'
import { defaultListen } from '#inventory/network/endpoint.ts'
import { listeningAt, listenSockets } from '#inventory/network/listening.ts'
import { isLoopbackHost, listensOf } from '#inventory/network/urls.ts'
import type { SurveyedMember } from '../survey/survey.ts'

/** What decides where an etcd listens: its flags, and `root`, which is empty unless it runs in a container. */
type Listening = Pick<UnmanagedEtcd, 'settings' | 'root'>

/**
 * Builds a node of the inventory for a running member, from its `entry` in etcd's member list and its flags. It has the
 * addresses, ports and listeners that differ from the defaults.
 */
export function adoptedNode({
  entry,
  address: ssh,
  etcd,
}: Pick<SurveyedMember, 'entry' | 'address'> & { etcd: Listening | undefined }): Raw {
  const peer = socketAddressIn(entry.peerUrls[0] ?? '') ?? { address: ssh, port: 2380 }
  // Some guides advertise 0.0.0.0, which is no address for an inventory.
  const usable = (host: string, otherwise: string): string =>
    addressProblem(host) === undefined ? canonicalAddress(host) : otherwise
  const address = usable(peer.address, ssh)
  const clients = entry.clientUrls.flatMap((url) => (url.startsWith('http') ? (socketAddressIn(url) ?? []) : []))
  const fallbackClientAddress = isLoopbackHost(address) ? ssh : address
  const isLocal = (host: string): number => Number(isLoopbackHost(host))
  // Loopback addresses come last, because the settings for clients use the first address.
  const advertise = [...new Set(clients.map((each) => usable(each.address, fallbackClientAddress)))].toSorted(
    (a, b) => isLocal(a) - isLocal(b),
  )
  const port = clientPort(clients, etcd)
  const peerOptions = { ...listeners(etcd, 'peer', address), ...(peer.port === 2380 ? {} : { port: peer.port }) }
  const client = {
    ...listeners(etcd, 'client', address),
    ...(port === 2379 ? {} : { port }),
    ...(advertise.length === 0 || advertise.join() === address ? {} : { advertise }),
  }
  return {
    address,
    ...(Object.keys(peerOptions).length > 0 && { peer: peerOptions }),
    ...(Object.keys(client).length > 0 && { client }),
    ...(ssh === address ? {} : { ssh: { host: ssh } }),
  }
}

/**
 * Returns the port on which the member serves clients. The advertised port may belong to a proxy, so the listen ports
 * decide. For a container, the advertised port is used, as its listen ports may not be the host's.
 */
function clientPort(advertised: readonly { port: number }[], etcd: Listening | undefined): number {
  const listenPorts = etcd?.root === '' ? listenSockets(urlsOf(etcd, 'client')).map(({ port }) => port) : []
  return (
    advertised.find(({ port }) => listenPorts.length === 0 || listenPorts.includes(port))?.port ??
    listenPorts[0] ??
    2379
  )
}

/** Returns the keys `listen` and `loopback` of a node's `client` or `peer`, where they differ from the defaults. */
function listeners(etcd: Listening | undefined, kind: 'client' | 'peer', address: string): Raw {
  const listening = etcd && listeningAt(urlsOf(etcd, kind), kind)
  if (listening === undefined) return {}
  const all = listensOf(listening)
  return {
    ...(all.join() === defaultListen(address) ? {} : { listen: all.length === 1 ? listening.listen : all }),
    ...(listening.loopback !== undefined && { loopback: listening.loopback }),
  }
}

function urlsOf({ settings }: Listening, kind: 'client' | 'peer'): string {
  return settings[`listen-${kind}-urls`] ?? defaultOf(`listen-${kind}-urls`, '3.3.0') ?? ''
}
