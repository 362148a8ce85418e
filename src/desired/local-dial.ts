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
  // Prefer loopback to the member's name, which may lead to another host during a change of address.
  const names = [
    ...(isWildcard(listen) ? [] : [listen]),
    ...(isLoopback(local) ? ['localhost'] : []),
    address,
    ...advertise,
  ]
  return names.find((name) => namesHost(server, name)) ?? address
}

/**
 * Returns a comment line for the top of the CA bundle of `etcdctl`, which tells `use-member.sh` where to reach the
 * local member. It is empty if the server certificate has the usual address. Without the word `only`, the script
 * prefers the address on which the process listens, because the process and this file do not change at the same moment.
 */
export function dialLine(node: Node, server: Sans | undefined): string {
  const name = dialedName(node, server)
  if (name === undefined) return ''
  const { listen, address } = node.client
  const bracketed = (host: string): string => (isIPv6(host) ? `[${host}]` : host)
  if (name === listen || (isWildcard(listen) && name === address)) return `# etcdctl dials ${bracketed(address)}\n`
  return `# etcdctl dials only ${bracketed(name)}\n`
}
