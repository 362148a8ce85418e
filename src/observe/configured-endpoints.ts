import { layoutOf } from '#deployed/layout.ts'
import { placeIn } from '#etcd/reported-url.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, Endpoints, Node } from '#inventory/model.ts'
import { canonicalAddress } from '#inventory/network/address.ts'
import { listeningAt } from '#inventory/network/listening.ts'
import type { ReachedHost } from './state.ts'

/** The member's endpoints in its settings file; undefined if that file is missing or incomplete. */
export function endpointsOn(cluster: Cluster, on: ReachedHost): Endpoints | undefined {
  const env = envValues(on.files.get(layoutOf(cluster).env)?.text ?? '')
  const [peer] = placesIn(env['ETCD_INITIAL_ADVERTISE_PEER_URLS'])
  const peerListen = listeningAt(env['ETCD_LISTEN_PEER_URLS'] ?? '', 'peer')
  const clientListen = listeningAt(env['ETCD_LISTEN_CLIENT_URLS'] ?? '', 'client')
  const advertise = placesIn(env['ETCD_ADVERTISE_CLIENT_URLS'])
  const [client] = advertise
  if (peer === undefined || peerListen === undefined || clientListen === undefined || client === undefined)
    return undefined
  return {
    peer: { ...peer, ...peerListen },
    client: { ...client, ...clientListen, advertise: [...new Set(advertise.map(({ address }) => address))] },
  }
}

/** The node whose peer address this settings file has. Names prove less, as a new host often gets that of the old one. */
export function nodeConfiguredIn(nodes: readonly Node[], settings: string): Node | undefined {
  const [place] = placesIn(envValues(settings)['ETCD_INITIAL_ADVERTISE_PEER_URLS'])
  return nodes.find(({ peer }) => peer.address === place?.address && peer.port === place.port)
}

function placesIn(urls = ''): { address: string; port: number }[] {
  return urls
    .split(',')
    .flatMap((url) => placeIn(url) ?? [])
    .map(({ address, port }) => ({ address: canonicalAddress(address), port }))
}
