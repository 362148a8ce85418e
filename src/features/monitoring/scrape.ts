import { socketAddressText } from '#base/place-text.ts'
import { socketAddressIn } from '#etcd/reported-url.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { outsideClientUrls, isLoopbackHost, isWildcard } from '#inventory/network/urls.ts'

export interface ScrapeTarget {
  member: string
  scheme: 'http' | 'https'
  /** `host:port` */
  address: string
}

/**
 * The address at which Prometheus scrapes a member. It prefers a metrics port that other machines can reach, as that
 * gives no access to the data.
 */
export function scrapeTarget(cluster: Cluster, node: Node): ScrapeTarget {
  const { name: member, client, sans, settings } = node
  const advertised = client.advertise[0] ?? client.address
  const namesInCertificate = [client.address, ...client.advertise, ...sans, ...cluster.tls.sans]
  // http comes first, as it needs no certificate.
  const listed = settings['listen-metrics-urls']?.split(',').toSorted() ?? []
  const target = (url: string, host: string, port: number): ScrapeTarget => ({
    member,
    scheme: url.startsWith('https:') ? 'https' : 'http',
    address: socketAddressText({ address: host, port }),
  })
  if (cluster.metricsPort !== undefined) return target('http:', advertised, cluster.metricsPort)
  const reachable = listed.flatMap((url) => {
    const socketAddress = /^https?:/.test(url) ? socketAddressIn(url) : undefined
    if (socketAddress === undefined || isLoopbackHost(socketAddress.address)) return []
    const host = isWildcard(socketAddress.address) ? advertised : socketAddress.address
    return url.startsWith('https:') && !namesInCertificate.includes(host) ? [] : [target(url, host, socketAddress.port)]
  })
  // Without a usable metrics port, scrape the client port.
  return reachable[0] ?? target(outsideClientUrls(cluster, node)[0] ?? '', advertised, client.port)
}

/**
 * Whether Prometheus would need a client key. An https metrics port has the TLS settings of the client port, so any key
 * that it accepts opens the data too.
 */
export function needsKey(cluster: Cluster): boolean {
  return cluster.tls.mode === 'mutual' && cluster.nodes.some((node) => scrapeTarget(cluster, node).scheme === 'https')
}

export interface TlsFiles {
  ca_file: string
  cert_file?: string
  key_file?: string
}

/**
 * The scrape job. Its targets get the label `etcd_cluster` for rules and dashboard, as `cluster` usually names a
 * Kubernetes cluster.
 */
export function scrapeJob({ name }: Cluster, targets: readonly ScrapeTarget[], tls: TlsFiles | undefined): object {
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
