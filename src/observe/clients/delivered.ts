import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'

import type { Cluster } from '#inventory/model.ts'
import { canonicalIp } from '#pki/sans.ts'

/** Returns the clients of the inventory by the addresses of their machines. */
export async function deliveredClients({ deliveries = [], nodes }: Cluster): Promise<Map<string, string[]>> {
  const lookups = deliveries.map(async ({ client, machine }) => {
    const node = nodes.find(({ name }) => name === machine.name)
    const hosts = [machine.ssh.host, ...(node === undefined ? [] : [node.peer.address, node.client.address])]
    const addresses = await Promise.all([...new Set(hosts)].map(resolveAddresses))
    return addresses.flat().map((address) => ({ address, client }))
  })
  const byAddress = Map.groupBy((await Promise.all(lookups)).flat(), ({ address }) => address)
  return new Map([...byAddress].map(([address, entries]) => [address, entries.map(({ client }) => client)]))
}

/** Returns no address for an SSH alias, or for a name that only a jump host can resolve. */
async function resolveAddresses(host: string): Promise<string[]> {
  if (isIP(host) !== 0) return [canonicalIp(host) ?? host]
  const timeout = new Promise<[]>((resolve) => void setTimeout(() => resolve([]), 2000).unref())
  const answers = await Promise.race([lookup(host, { all: true }).catch(() => []), timeout])
  return answers.map(({ address }) => address)
}
