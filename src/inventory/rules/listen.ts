import type { Inventory } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import { isAddress } from '../network/address.ts'
import { endpoint } from '../network/endpoint.ts'
import { isLoopback, isWildcard, listensOf } from '../network/urls.ts'
import type { Partly } from '../partly.ts'

type NodeParts = Partly<Inventory['nodes'][string]>

/** Checks that etcd can open all sockets of a member, and that the certificates can name its addresses. */
export function listenProblems({ nodes = {}, tls }: Partly<Inventory>): InventoryProblem[] {
  const hasNamesOnly = tls?.ipAddresses === false && tls.mode !== 'off'
  return Object.entries(nodes).flatMap(([name, node = {}]) =>
    [...socketProblems(node), ...(hasNamesOnly ? addressesWithoutName(node) : [])].map((problem) => ({
      ...problem,
      path: ['nodes', name, ...problem.path],
    })),
  )
}

function socketProblems(node: NodeParts): InventoryProblem[] {
  const overlaps = (['peer', 'client'] as const).flatMap((kind): InventoryProblem[] => {
    const all = listensOf(endpoint(node, kind))
    const wildcard = all.find(isWildcard)
    if (wildcard === undefined || all.length === 1) return []
    return [{ path: [kind, 'listen'], reason: `${wildcard} includes all other addresses: write only that one` }]
  })
  const { listen, loopback } = endpoint(node, 'client')
  if (loopback !== 'http' || !(isWildcard(listen) || isLoopback(listen))) return overlaps
  const reason = `'http' needs another address for TLS, but the member listens on ${listen}`
  return [...overlaps, { path: ['client', 'loopback'], reason, next: 'set client.listen to an address of the host' }]
}

function addressesWithoutName({ address, peer, client }: NodeParts): InventoryProblem[] {
  const addressKeys: [string[], unknown][] = [
    [['address'], peer?.address === undefined || client?.address === undefined ? address : undefined],
    [['peer', 'address'], peer?.address],
    [['client', 'address'], client?.address],
  ]
  return addressKeys.flatMap(([path, value]) =>
    typeof value === 'string' && isAddress(value)
      ? [{ path, reason: `${value} is not a DNS name, which tls.ipAddresses: false requires` }]
      : [],
  )
}
