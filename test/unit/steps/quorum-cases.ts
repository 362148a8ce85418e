import type { StageTarget } from '#desired/state.ts'
import { changingAddresses } from '#features/addresses/stages.ts'
import { enablingTls } from '#features/certificates/tls-enable/tls-stages.ts'
import { checkNewMember } from '#features/members/add.ts'
import { leavingProblems } from '#features/members/removal-checks.ts'
import { leaverNamed } from '#features/members/removed-member.ts'
import type { Cluster } from '#inventory/model.ts'
import type { Move } from '#inventory/move.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { checkQuorumToReplace } from '#preflight/quorum/members.ts'
import type { Playbook } from '#steps/playbook.ts'
import { changeIp } from '../../../playbooks/change-ip.ts'
import { memberAdd, memberReplace } from '../../../playbooks/member-add.ts'
import memberRemove from '../../../playbooks/member-remove.ts'
import restart from '../../../playbooks/restart.ts'
import { rotateCa } from '../../../playbooks/rotate-ca.ts'
import rotateCerts from '../../../playbooks/rotate-certs.ts'
import start from '../../../playbooks/start.ts'
import stop from '../../../playbooks/stop.ts'
import tlsEnable from '../../../playbooks/tls-enable.ts'
import up from '../../../playbooks/up.ts'
import upgrade from '../../../playbooks/upgrade.ts'
import { ofSize, observedIn, type Mixture } from './quorum-states.ts'
import type { Case } from './quorum-walk.ts'

const changed = { settings: { 'heartbeat-interval': '200ms' } }
const sizeOf = ({ members }: Mixture): number => members.length

function plain(playbook: Playbook, parts: Record<string, unknown> = {}) {
  return (mixture: Mixture): Case => {
    const inventory = ofSize(sizeOf(mixture), parts)
    return { playbook, inventory, from: observedIn(ofSize(sizeOf(mixture), { ...parts, settings: {} }), mixture) }
  }
}

/** Changes the address of every second member. */
function moves(inventory: Cluster): Move[] {
  return inventory.nodes
    .filter((_, index) => index % 2 === 0)
    .map(({ name, peer, client }) => {
      const address = peer.address.replace('10.0.0.', '10.0.1.')
      const to = {
        peer: { ...peer, address, listen: address },
        client: { ...client, address, listen: address, advertise: [address] },
      }
      return { node: name, from: { peer, client }, to }
    })
}

export const cases: Record<string, (mixture: Mixture) => Case> = {
  'up with changed settings': plain(up, changed),
  'up with TLS and changed settings': plain(up, { ...changed, tls: { mode: 'mutual' } }),
  restart: plain(restart(Number.MAX_SAFE_INTEGER - 1)),
  'rotate-certs': plain(rotateCerts, { tls: { mode: 'mutual' } }),
  'rotate-certs --ca': plain(rotateCa, { tls: { mode: 'mutual' } }),
  start: plain(start),
  upgrade: (mixture) => {
    const { inventory, from, playbook } = plain(upgrade({ past: 1000n }), { version: '3.7.5' })(mixture)
    const asked = { snapshotIndex: 0n, waiting: '3.7.5', installed: '3.6.18', freeKiB: Infinity }
    const hosts = [...from.hosts].map(([name, hostState]): [string, ObservedHost] => [
      name,
      hostState.kind === 'reached' ? { ...hostState, upgrade: asked } : hostState,
    ])
    return { inventory, playbook, from: { hosts: new Map(hosts) } }
  },
  'stop --on all of them': plain(stop({ whole: false })),
  'change-ip': (mixture) => {
    const inventory = ofSize(sizeOf(mixture))
    const made = moves(inventory)
    const at = (target: StageTarget | undefined) => changingAddresses(made).clusterAt(inventory, target)
    return { playbook: changeIp, inventory, from: observedIn(inventory, mixture), at }
  },
  'tls enable': (mixture) => {
    const inventory = ofSize(sizeOf(mixture), { tls: { mode: 'mutual' } })
    const at = (target: StageTarget | undefined) => enablingTls.clusterAt(inventory, target)
    return { playbook: tlsEnable, inventory, from: observedIn(ofSize(sizeOf(mixture)), mixture), at }
  },
}

/** `member add` for the last node, which may be in any state, also already a member. */
export function adds(version: string) {
  return (mixture: Mixture): Case | 'refused' => {
    const inventory = ofSize(sizeOf(mixture), { version })
    const from = observedIn(inventory, mixture)
    const joins = `node${sizeOf(mixture)}`
    if (isAway(from, joins) || checkNewMember(inventory, joins, from).length > 0) return 'refused'
    return { playbook: memberAdd, inventory, from, joins }
  }
}

/** `member add` rejects unreachable hosts before it plans anything. */
function isAway(observed: ObservedState, name: string): boolean {
  return observed.hosts.get(name)?.kind === 'unreachable'
}

export function replaces(mixture: Mixture): Case | 'refused' {
  const inventory = ofSize(sizeOf(mixture))
  const from = observedIn(inventory, mixture)
  const joins = `node${sizeOf(mixture)}`
  if (isAway(from, joins) || checkQuorumToReplace(inventory, joins, from).length > 0) return 'refused'
  return { playbook: memberReplace({ id: `id-${joins}` }), inventory, from, joins }
}

/** `member remove` for the last node, which may be in any state, also unreachable. */
export function removes(mixture: Mixture): Case | 'refused' {
  const fullCluster = ofSize(sizeOf(mixture))
  const from = observedIn(fullCluster, mixture)
  const name = `node${sizeOf(mixture)}`
  const removed = leaverNamed(fullCluster, name, from, undefined)
  if (removed === undefined || leavingProblems(fullCluster, removed, from).some(({ warning }) => warning !== true))
    return 'refused'
  const inventory = { ...fullCluster, nodes: fullCluster.nodes.filter((node) => node.name !== name) }
  return { playbook: memberRemove, inventory, from, leaves: removed }
}
