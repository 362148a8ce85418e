/** The common name that only the peer certificates of this cluster have. X.509 allows 64 characters. */
export function reservedPeerName(cluster: string): string {
  return `etcd-deploy-peer-${cluster}`.slice(0, 64)
}
