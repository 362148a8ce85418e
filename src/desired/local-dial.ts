import { isIPv6 } from 'node:net'

import type { Node } from '#inventory/model.ts'
import { isLoopback, isWildcard, localClientAddress } from '#inventory/network/urls.ts'
import { namesHost } from '#pki/names-host.ts'
import type { Sans } from '#pki/sans.ts'

/** Returns the name or address at which a host reaches its member, if the server certificate lacks the usual one. */
export function dialedName(node: Node, server: Sans | undefined): string | undefined {
  const local = localClientAddress(node)
  if (server === undefined || namesHost(server, local)) return undefined
  const { listen, address, advertise } = node.client
  // Loopback comes before a name that may lead to another host while an address changes.
  const names = [
    ...(isWildcard(listen) ? [] : [listen]),
    ...(isLoopback(local) ? ['localhost'] : []),
    address,
    ...advertise,
  ]
  return names.find((name) => namesHost(server, name)) ?? address
}

/**
 * Returns the first line of the CA bundle for `etcdctl` on a member's host, which `use-member.sh` reads. Normally it is
 * empty. Without the word `only`, the script prefers the address on which the process listens, because that changes at
 * another moment than this file.
 */
export function dialLine(node: Node, server: Sans | undefined): string {
  const name = dialedName(node, server)
  if (name === undefined) return ''
  const { listen, address } = node.client
  const bracketed = (host: string): string => (isIPv6(host) ? `[${host}]` : host)
  if (name === listen || (isWildcard(listen) && name === address)) return `# etcdctl dials ${bracketed(address)}\n`
  return `# etcdctl dials only ${bracketed(name)}\n`
}
