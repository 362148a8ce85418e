import { placeIn } from '#etcd/reported-url.ts'
import type { Node, PeerEndpoint } from '../model.ts'
import { listensOf } from './urls.ts'

export interface Listener {
  what: 'client' | 'peer' | 'metrics'
  listen: string
  port: number
}

interface Listening {
  client: Omit<PeerEndpoint, 'address'>
  peer: Omit<PeerEndpoint, 'address'>
  settings?: Node['settings']
}

/** The address that etcd adds for clients on the host itself is left out. */
export function listenersOf({ client, peer, settings = {} }: Listening): Listener[] {
  const metrics = (settings['listen-metrics-urls'] ?? '').split(',').flatMap((url) => placeIn(url) ?? [])
  return [
    ...listensOf(client).map((listen): Listener => ({ what: 'client', listen, port: client.port })),
    ...listensOf(peer).map((listen): Listener => ({ what: 'peer', listen, port: peer.port })),
    ...metrics.map(({ address, port }): Listener => {
      return { what: 'metrics', listen: address === 'localhost' ? '127.0.0.1' : address, port }
    }),
  ]
}
