import { layoutOf } from '#deployed/layout.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, Endpoints, Node } from '#inventory/model.ts'
import { canonicalAddress } from '#inventory/network/address.ts'
import { listeningAt } from '#inventory/network/listening.ts'
import type { ReachedHost } from './state.ts'

/** The member's endpoints in its settings file; undefined if that file is missing or incomplete. */
export function endpointsOn(cluster: Cluster, hostState: ReachedHost): Endpoints | undefined {
  const env = envValues(hostState.files.get(layoutOf(cluster).env)?.text ?? '')
  const [peer] = parseAddresses(env['ETCD_INITIAL_ADVERTISE_PEER_URLS'])
  const peerListen = listeningAt(env['ETCD_LISTEN_PEER_URLS'] ?? '', 'peer')
  const clientListen = listeningAt(env['ETCD_LISTEN_CLIENT_URLS'] ?? '', 'client')
  const advertise = parseAddresses(env['ETCD_ADVERTISE_CLIENT_URLS'])
  const [client] = advertise
  if (peer === undefined || peerListen === undefined || clientListen === undefined || client === undefined)
    return undefined
  return {
    peer: { ...peer, ...peerListen },
    client: { ...client, ...clientListen, advertise: [...new Set(advertise.map(({ address }) => address))] },
  }
}

/**
 * Returns the node whose peer address is in this settings file. The member name is weaker evidence, because a new host
 * often gets the name of the host that it replaces.
 */
export function nodeConfiguredIn(nodes: readonly Node[], settings: string): Node | undefined {
  const [peerAddress] = parseAddresses(envValues(settings)['ETCD_INITIAL_ADVERTISE_PEER_URLS'])
  return nodes.find(({ peer }) => peer.address === peerAddress?.address && peer.port === peerAddress.port)
}

function parseAddresses(urls = ''): { address: string; port: number }[] {
  return urls
    .split(',')
    .flatMap((url) => socketAddressIn(url) ?? [])
    .map(({ address, port }) => ({ address: canonicalAddress(address), port }))
}
