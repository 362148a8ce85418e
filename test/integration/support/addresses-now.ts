import { otherAddress } from '../../lab/addresses.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'

/** Returns the addresses at which members listen for peers, from the files on their hosts. */
export async function readPeerAddresses(hosts: readonly NodeName[]): Promise<string[]> {
  const urls = await Promise.all(
    hosts.map((host) => hostOutput(host, "sed -n 's/^ETCD_LISTEN_PEER_URLS=//p' /etc/etcd/etcd.env")),
  )
  return urls.map((url) => new URL(url.trim().replaceAll('"', '')).hostname)
}

/** Returns the other one of the two addresses of a host. */
export function otherOf(host: NodeName, address: string): string {
  return address === otherAddress(host) ? labHost(host).address : otherAddress(host)
}
