import { isAddress } from '#inventory/network/address.ts'
import type { ReachedHost } from '../state.ts'

/** The addresses on which etcd cannot listen, because no interface of the host has them. */
export function absentAddresses(listens: readonly string[], { addresses }: Pick<ReachedHost, 'addresses'>): string[] {
  // An empty list means that the addresses could not be read.
  if (addresses.length === 0) return []
  const available = new Set([...addresses.map(({ address }) => address), '0.0.0.0', '::', '::1'])
  return [...new Set(listens)].filter(
    (listen) => isAddress(listen) && !available.has(listen) && !listen.startsWith('127.'),
  )
}
