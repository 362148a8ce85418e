import { socketAddressText } from '#base/place-text.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster, Node, PeerEndpoint } from '../model.ts'
import { listensOf } from './urls.ts'

export interface NodeListener {
  what: 'client' | 'peer' | 'metrics'
  listen: string
  port: number
}

interface Listening {
  client: Omit<PeerEndpoint, 'address'>
  peer: Omit<PeerEndpoint, 'address'>
  settings?: Node['settings']
}

/**
 * Adds `metricsPort` to the node's `listen-metrics-urls`. The inventory cannot hold these URLs, because they follow the
 * client port to each new address.
 */
export function withMetricsPort({ metricsPort: port }: Pick<Cluster, 'metricsPort'>, node: Node): Node {
  if (port === undefined) return node
  const listed = node.settings['listen-metrics-urls']?.split(',').filter((url) => url !== '') ?? []
  const added = listensOf(node.client).map((address) => `http://${socketAddressText({ address, port })}`)
  return { ...node, settings: { ...node.settings, 'listen-metrics-urls': [...listed, ...added].join(',') } }
}

/** Lists the member's client, peer and metrics listeners, without the 127.0.0.1 that is added for local clients. */
export function listenersOf({ client, peer, settings = {} }: Listening): NodeListener[] {
  const metrics = (settings['listen-metrics-urls'] ?? '').split(',').flatMap((url) => socketAddressIn(url) ?? [])
  return [
    ...listensOf(client).map((listen): NodeListener => ({ what: 'client', listen, port: client.port })),
    ...listensOf(peer).map((listen): NodeListener => ({ what: 'peer', listen, port: peer.port })),
    ...metrics.map(({ address, port }): NodeListener => {
      return { what: 'metrics', listen: address === 'localhost' ? '127.0.0.1' : address, port }
    }),
  ]
}
