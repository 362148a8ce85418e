import { shellFile } from '#base/shell-file.ts'
import { observe } from '#engine/observe.ts'
import type { HostReading, Probe } from '#engine/playbook.ts'
import type { Cluster } from '#inventory/model.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import type { ObserveContext } from '#observe/hosts.ts'

/**
 * The addresses of all clients except members, each with the members that it is connected to. Undefined if no host
 * could list its connections.
 */
export async function connectedClients({
  cluster,
  ...context
}: ObserveContext): Promise<ReadonlyMap<string, string[]> | undefined> {
  const probes = (host: string): Probe[] => {
    const node = cluster.nodes.find(({ name }) => name === host)
    return node === undefined
      ? []
      : [{ name: 'clients', script: { text: clientsScript, args: [String(node.client.port)] } }]
  }
  const options = { ...context, probes, timeoutMs: commandTimeout(cluster), concurrency: cluster.concurrency }
  const readings = await observe(options, [...context.connections.keys()])
  const answers = [...readings].flatMap(([host, reading]) => {
    const output = outputOf(reading)
    return output === undefined ? [] : [{ host, addresses: clientAddresses(output, cluster) }]
  })
  if (answers.length === 0) return undefined
  const pairs = answers.flatMap(({ host, addresses }) => addresses.map((address) => ({ host, address })))
  return new Map(
    [...Map.groupBy(pairs, ({ address }) => address)].map(([address, each]) => [address, each.map(({ host }) => host)]),
  )
}

const clientsScript = shellFile(import.meta.url, './list-clients.sh')

function outputOf(reading: HostReading): string | undefined {
  if (reading.kind !== 'read') return undefined
  const output = reading.outputs['clients']
  return output?.code === 0 ? output.stdout : undefined
}

/** Lines of `ss` end with `ADDRESS:PORT` of the client: IPv6 in brackets, IPv4 perhaps mapped to IPv6. */
function clientAddresses(output: string, { nodes }: Cluster): string[] {
  const own = new Set(nodes.flatMap(({ peer, client }) => [peer.address, client.address, ...client.advertise]))
  const all = output.split('\n').flatMap((line) => {
    const address = line
      .trim()
      .match(/(\S+):\d+$/)?.[1]
      ?.replaceAll(/[[\]]/g, '')
      .replace(/^::ffff:/, '')
    return address === undefined || own.has(address) || isLoopback(address) ? [] : [address]
  })
  return [...new Set(all)]
}
