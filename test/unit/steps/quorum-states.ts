import * as fc from 'fast-check'

import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'
import { clientUrls, peerUrl } from '#inventory/network/urls.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { desiredState } from '../desired/samples.ts'
import { away, cluster, etcd, host, stopped, unit } from '../observe/samples.ts'

/** The states of a member. A `hung` member does not answer, a `slow` one has a leader but fails reads. Both may still vote. */
const states = [
  'healthy',
  'stopped',
  'starting',
  'leaderless',
  'slow',
  'hung',
  'away',
  'learner',
  'learner, stopped',
  'unstarted',
  'removed',
] as const

export type MemberState = (typeof states)[number]

export interface Mixture {
  members: MemberState[]
  /** True for members whose process differs from the desired state. */
  differ: boolean[]
  leader: number
}

/** 1 to 9 members. Most are healthy, because otherwise every plan would end at its first step. */
export const mixtures: fc.Arbitrary<Mixture> = fc.integer({ min: 1, max: 9 }).chain((size) => {
  const each = <T>(arbitrary: fc.Arbitrary<T>) => fc.array(arbitrary, { minLength: size, maxLength: size })
  const state = fc.oneof(
    { weight: 3, arbitrary: fc.constant<MemberState>('healthy') },
    { weight: 1, arbitrary: fc.constantFrom(...states) },
  )
  return fc.record({ members: each(state), differ: each(fc.boolean()), leader: fc.nat(size - 1) })
})

export function ofSize(size: number, parts: Record<string, unknown> = {}): Cluster {
  const names = Array.from({ length: size }, (_, index) => index + 1)
  return cluster({ nodes: Object.fromEntries(names.map((n) => [`node${n}`, { address: `10.0.0.${n}` }])), ...parts })
}

export const bootstrapped = { kind: 'formed', token: 't', clusterId: 'cc' } as const

/** The observed state of members that run with the inventory `of`. Members that differ have an additional variable. */
export function observedIn(of: Cluster, { members, differ, leader }: Mixture): ObservedState {
  const idOf = (name: string): string => `id-${name}`
  const list = of.nodes.flatMap((node, index): MemberEntry[] => {
    const state = members[index]
    if (state === 'removed') return []
    const isLearner = state?.startsWith('learner') === true
    const known = { id: idOf(node.name), peerUrls: [peerUrl(of, node)], isLearner }
    return [{ ...known, ...(state === 'unstarted' ? unnamed : { name: node.name, clientUrls: clientUrls(of, node) }) }]
  })
  const healthy = of.nodes.filter((_, index) => members[index] === 'healthy').map(({ name }) => name)
  const leads = healthy[leader % Math.max(1, healthy.length)]
  const bare: ObservedState = { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name)])) }
  const runs = desiredState(of, bare, bootstrapped)
  const hosts = of.nodes.map(({ name }, index): [string, ObservedHost] => {
    const more = differ[index] === true ? { ETCD_FORMER: 'yes', DEPLOYED_TRUST: 'former' } : {}
    const environment = { ...runs.members.get(name)?.environment, ...more }
    const process = { executable: '/opt/etcd/bin/etcd', upS: 90, environment }
    const ids = { memberId: idOf(name), leader: leads === undefined ? undefined : idOf(leads) }
    const answers = (parts: object, more: object = {}) => ({
      etcd: etcd(of, name, { members: list, ...parts }, { ...ids, ...more }),
    })
    const as: Record<MemberState, () => ObservedHost> = {
      healthy: () => host(of, name, { process, ...answers({}) }),
      stopped: () => stopped(of, name),
      starting: () => host(of, name, { process, unit: unit({ active: 'activating' }), etcd: undefined }),
      leaderless: () => host(of, name, { process, ...answers({ healthy: false }, { leader: undefined }) }),
      slow: () => host(of, name, { process, ...answers({ healthy: false }) }),
      hung: () => host(of, name, { process, etcd: undefined }),
      away: () => away,
      learner: () => host(of, name, { process, ...answers({ healthy: false, answers: true }, { isLearner: true }) }),
      'learner, stopped': () => stopped(of, name),
      unstarted: () => stopped(of, name),
      removed: () => stopped(of, name),
    }
    return [name, as[members[index] ?? 'healthy']()]
  })
  return { hosts: new Map(hosts) }
}

const unnamed = { name: '', clientUrls: [] }
