import * as fc from 'fast-check'

import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { away, cluster, etcd, host, stopped } from '../observe/samples.ts'

/** One host of a real cluster, at 10.0.0.N. */
export interface RealHost {
  /** The name of the member in etcd. A replacement may have the name of the dead member. */
  name: string
  /** `away` means that the host can't be reached. Its member may still serve. */
  state: 'serves' | 'stopped' | 'away'
}

/** A real cluster, and an inventory that may contradict it in any way. */
export interface World {
  hosts: RealHost[]
  /** `at` is the number of the host that has the node's address in the inventory, `ssh` the number of the host that SSH reaches. */
  nodes: { name: string; at: number; ssh: number }[]
  /** True if members report the member list. */
  isListed: boolean
}

const names = ['node1', 'node2', 'node3', 'node4', 'node5']

export const worlds: fc.Arbitrary<World> = fc.integer({ min: 1, max: 5 }).chain((size) => {
  const hostIndex = fc.nat(size)
  return fc.record({
    hosts: fc.tuple(
      ...names.slice(0, size).map((usualName) =>
        fc.record({
          name: fc.oneof({ weight: 6, arbitrary: fc.constant(usualName) }, fc.constantFrom(...names)),
          state: fc.oneof(
            { weight: 3, arbitrary: fc.constant('serves' as const) },
            fc.constantFrom('stopped' as const, 'away' as const),
          ),
        }),
      ),
    ),
    nodes: fc.subarray(names, { minLength: 1 }).chain((chosen) =>
      fc.tuple(
        ...chosen.map((name) =>
          fc.oneof({ weight: 3, arbitrary: fc.constant(names.indexOf(name)) }, hostIndex).chain((at) =>
            fc.record({
              name: fc.constant(name),
              at: fc.constant(at),
              ssh: fc.oneof({ weight: 4, arbitrary: fc.constant(at) }, hostIndex),
            }),
          ),
        ),
      ),
    ),
    isListed: fc.oneof({ weight: 4, arbitrary: fc.constant(true) }, fc.constant(false)),
  })
})

export const idOf = (index: number): string => `${index + 1}${'abcdef'[index]}`

export function entriesOf({ hosts }: World): MemberEntry[] {
  return hosts.map(({ name }, index) => ({
    id: idOf(index),
    name,
    peerUrls: [`http://10.0.0.${index + 1}:2380`],
    clientUrls: [`http://10.0.0.${index + 1}:2379`],
    isLearner: false,
  }))
}

const fullCluster = cluster({
  nodes: Object.fromEntries(names.map((name, index) => [name, { address: `10.0.0.${index + 1}` }])),
})

export function inventoryOf({ nodes }: World): Cluster {
  return {
    ...fullCluster,
    nodes: nodes.flatMap(({ name, at }) => {
      const address = `10.0.0.${at + 1}`
      return fullCluster.nodes
        .filter((node) => node.name === name)
        .map((node) => ({
          ...node,
          peer: { ...node.peer, address },
          client: { ...node.client, address, advertise: [address] },
        }))
    }),
  }
}

export function observed(world: World): ObservedState {
  const of = inventoryOf(world)
  const members = world.isListed ? entriesOf(world) : undefined
  const seenAt = (index: number, node: string): ObservedHost => {
    const real = world.hosts[index]
    if (real === undefined || real.state === 'away') return away
    const process = { executable: '/opt/etcd/bin/etcd', upS: 90, environment: { ETCD_NAME: real.name } }
    if (real.state === 'stopped') return stopped(of, node)
    return host(of, node, {
      process,
      etcd: etcd(of, node, { members }, { memberId: idOf(index), leader: idOf(index) }),
    })
  }
  return { hosts: new Map(world.nodes.map(({ name, ssh }) => [name, seenAt(ssh, name)])) }
}
