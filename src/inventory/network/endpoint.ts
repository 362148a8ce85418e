import type { NodeOptions } from '../define.ts'
import type { ClientEndpoint } from '../model.ts'
import type { Partly } from '../partly.ts'
import { defaultPorts } from '../rules/addresses.ts'
import { canonicalAddress, isAddress } from './address.ts'
import { listening } from './listening.ts'

/** Where etcd listens for peers or clients, and where they reach it. */
export function endpoint(node: Partly<NodeOptions>, kind: 'peer' | 'client'): Omit<ClientEndpoint, 'advertise'> {
  const options = node[kind] ?? {}
  const address = canonicalAddress(options.address ?? node.address ?? '')
  const listens = [options.listen ?? defaultListen(address)].flat().flatMap((each) => each ?? [])
  const loopback = kind === 'client' ? (node.client?.loopback ?? true) : undefined
  return { address, port: options.port ?? defaultPorts[kind], ...listening(listens.map(canonicalAddress), loopback) }
}

/**
 * etcd can listen only on IP addresses. For a DNS name it listens on all of them, because the host itself may resolve
 * its name to another address, such as 127.0.1.1.
 */
export function defaultListen(address: string): string {
  if (isAddress(address)) return address
  return address === 'localhost' ? '127.0.0.1' : '0.0.0.0'
}
