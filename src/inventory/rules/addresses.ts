import type { Inventory } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import { canonicalAddress } from '../network/address.ts'
import type { Partly } from '../partly.ts'

type NodeParts = Partly<Inventory['nodes'][string]>

export const defaultPorts = { peer: 2380, client: 2379, ssh: 22 }

/** Checks that no two members share an address and port, and that each member has its own host. */
export function addressProblems({ nodes = {}, ssh }: Partly<Inventory>): InventoryProblem[] {
  const nodeBySocket = new Map<string, string>()
  const nodeBySshRoute = new Map<string, string>()
  return Object.entries(nodes).flatMap(([name, node = {}]) => {
    const problems = endpointProblems(name, node, nodeBySocket)
    return problems.length > 0 ? problems : hostProblems(name, node, ssh, nodeBySshRoute)
  })
}

function endpointProblems(name: string, node: NodeParts, nodeBySocket: Map<string, string>): InventoryProblem[] {
  const problems: InventoryProblem[] = []
  const reported = new Set<string>()
  for (const kind of ['peer', 'client'] as const) {
    const endpointAddress = node[kind]?.address
    const address = endpointAddress ?? node.address
    if (address === undefined) continue
    const port = node[kind]?.port ?? defaultPorts[kind]
    const socket = `${canonicalAddress(address)} port ${port}`
    const other = nodeBySocket.get(socket)
    nodeBySocket.set(socket, other ?? name)
    const path = endpointAddress === undefined ? ['nodes', name, 'address'] : ['nodes', name, kind, 'address']
    if (other === undefined || other === name || reported.has(path.join())) continue
    reported.add(path.join())
    problems.push({ path, reason: `${socket} is already used by ${other}` })
  }
  const peerPort = node.peer?.port ?? defaultPorts.peer
  if (peerPort === (node.client?.port ?? defaultPorts.client)) {
    const path = ['nodes', name, node.client?.port === undefined ? 'peer' : 'client', 'port']
    problems.push({
      path,
      reason: `${peerPort} is also this member's ${node.client?.port === undefined ? 'client' : 'peer'} port: they must differ`,
    })
  }
  return problems
}

function hostProblems(
  name: string,
  node: NodeParts,
  all: Partly<Inventory>['ssh'],
  nodeBySshRoute: Map<string, string>,
): InventoryProblem[] {
  const ssh = { ...all, ...node.ssh }
  const host = ssh.host ?? node.address ?? node.client?.address
  if (host === undefined) return []
  const sshRoute = JSON.stringify([canonicalAddress(host), ssh.port ?? defaultPorts.ssh, ssh.jump ?? false])
  const other = nodeBySshRoute.get(sshRoute)
  nodeBySshRoute.set(sshRoute, other ?? name)
  if (other === undefined) return []
  const reason = `leads to the same host as for ${other} (${host}, port ${ssh.port ?? defaultPorts.ssh}): each member needs its own host`
  return [{ path: ['nodes', name, 'ssh'], reason }]
}

/** Reports a node without an address. Call it only for nodes without other problems. */
export function missingAddress(name: string, { address, peer, client }: NodeParts): InventoryProblem[] {
  if (address !== undefined || (peer?.address !== undefined && client?.address !== undefined)) return []
  if (peer?.address === undefined && client?.address === undefined) {
    return [
      {
        path: ['nodes', name, 'address'],
        reason: 'is missing: an address or DNS name (or peer.address and client.address)',
      },
    ]
  }
  const missing = peer?.address === undefined ? 'peer' : 'client'
  return [
    {
      path: ['nodes', name, missing, 'address'],
      reason: 'is missing, and the node itself has no address',
    },
  ]
}
