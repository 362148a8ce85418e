import { parseMetrics } from '#etcd/metrics.ts'
import type { NotSeen, ObservedWire, observeWires as real } from '#observe/network/tls-endpoints.ts'
import { worldOf } from '../model/by-hand.ts'
import { canDial, hasLeader, machineRunning } from '../model/etcd.ts'
import { machineAt, type Machine, type World } from '../model/world.ts'
import { currentScene } from '../run-command.ts'

const notSeen: NotSeen = { kind: 'not-seen', why: 'the model has no ports' }

/** Of all that the ports of a member show, the model has only the metrics of its links. */
export const observeWires: typeof real = ({ cluster, connections }, _, without) => {
  const { world } = currentScene()
  const wires = cluster.nodes
    .filter(({ name }) => connections.has(name))
    .map(({ name, client }): [string, ObservedWire] => {
      const machine = without === undefined ? machineAt(world, client.address) : undefined
      const metrics = machine?.process?.isReady ? parseMetrics(metricsOf(worldOf(world, machine), machine)) : undefined
      return [name, { server: notSeen, peer: notSeen, metrics: metrics ? { kind: 'read', metrics } : notSeen }]
    })
  return Promise.resolve(new Map(wires))
}

function metricsOf(world: World, machine: Machine): string {
  const localId = machine.data?.memberId
  const peers = world.etcd.members
    .filter(({ id }) => id !== localId)
    .map((member) => {
      const other = machineRunning(world, member)
      const isActive = other !== undefined && canDial(world, machine, other)
      return `etcd_network_active_peers{Local="${localId}",Remote="${member.id}"} ${Number(isActive)}`
    })
  return [`etcd_server_has_leader ${Number(hasLeader(world, machine))}`, ...peers].join('\n')
}
