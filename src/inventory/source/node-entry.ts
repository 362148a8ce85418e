import type { Node } from '../model.ts'
import { defaultPorts } from '../rules/addresses.ts'

interface AddressAndPort {
  address: string
  port: number
}

interface Entry extends Pick<Node, 'paths' | 'zone'> {
  peer: AddressAndPort
  client: AddressAndPort
}

/** Returns the entry that adds a node to `nodes` in an inventory: `node4: { address: '10.0.0.4' }`. */
export function nodeEntry(name: string, { peer, client, paths = {}, zone }: Entry): string {
  const key = /^[A-Za-z_$][\w$]*$/.test(name) ? name : `'${name}'`
  const hasOneAddress = peer.address === client.address
  const folders = Object.entries(paths).map(([kind, path]) => `${kind}: '${path}'`)
  const values = [
    ...(hasOneAddress ? [`address: '${peer.address}'`] : []),
    ...(zone === undefined ? [] : [`zone: '${zone}'`]),
    ...endpointValue('peer', peer, hasOneAddress),
    ...endpointValue('client', client, hasOneAddress),
    ...keyWith('paths', folders),
  ]
  return `${key}: { ${values.join(', ')} }`
}

function endpointValue(kind: 'peer' | 'client', { address, port }: AddressAndPort, hasOneAddress: boolean): string[] {
  const values = [
    ...(hasOneAddress ? [] : [`address: '${address}'`]),
    ...(port === defaultPorts[kind] ? [] : [`port: ${port}`]),
  ]
  return keyWith(kind, values)
}

function keyWith(key: string, values: readonly string[]): string[] {
  return values.length === 0 ? [] : [`${key}: { ${values.join(', ')} }`]
}
