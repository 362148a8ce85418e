import { placeText } from '#base/place-text.ts'
import { placeIn } from '#etcd/reported-url.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { outsideClientUrls, isLoopbackHost, isWildcard } from '#inventory/network/urls.ts'

export interface Target {
  member: string
  scheme: 'http' | 'https'
  /** `host:port` */
  address: string
}

/** Prefers a metrics port that other machines can reach, because it gives no access to the data. */
export function targetOf(cluster: Cluster, node: Node): Target {
  const { name: member, client, sans, settings } = node
  const own = client.advertise[0] ?? client.address
  const certified = [client.address, ...client.advertise, ...sans, ...cluster.tls.sans]
  // http comes first, as it needs no certificate.
  const listed = settings['listen-metrics-urls']?.split(',').toSorted() ?? []
  const target = (url: string, host: string, port: number): Target => ({
    member,
    scheme: url.startsWith('https:') ? 'https' : 'http',
    address: placeText({ address: host, port }),
  })
  const reachable = listed.flatMap((url) => {
    const place = /^https?:/.test(url) ? placeIn(url) : undefined
    if (place === undefined || isLoopbackHost(place.address)) return []
    const host = isWildcard(place.address) ? own : place.address
    return url.startsWith('https:') && !certified.includes(host) ? [] : [target(url, host, place.port)]
  })
  return reachable[0] ?? target(outsideClientUrls(cluster, node)[0] ?? '', own, client.port)
}

export interface TlsFiles {
  ca_file: string
  cert_file?: string
  key_file?: string
}

/** Rules and dashboard select by `etcd_cluster`, as the label `cluster` usually names a Kubernetes cluster. */
export function scrapeJob({ name }: Cluster, targets: readonly Target[], tls: TlsFiles | undefined): object {
  const common = tls === undefined ? 'http' : 'https'
  return {
    job_name: `etcd-${name}`,
    scrape_interval: '15s',
    scheme: common,
    ...(tls && { tls_config: tls }),
    static_configs: targets.map(({ member, scheme, address }) => ({
      targets: [address],
      labels: { etcd_cluster: name, member, ...(scheme !== common && { __scheme__: scheme }) },
    })),
  }
}
