import { shellFile } from '#base/shell-file.ts'
import type { DesiredState, EtcdStep, EtcdStage } from '#desired/state.ts'
import { nextWave } from '#engine/plan.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isRemoved, isHealthy, memberList, nameOf, successorsOf, withMembers } from '#observe/members.ts'
import { bestLinkedFirst } from '#observe/network/failed-links.ts'
import { reachedHosts, reached, type ObservedState } from '#observe/state.ts'
import { stagesWith } from './add-steps.ts'
import { removedHostProblems } from './removed-host.ts'
import { stopFirst } from './stop-first.ts'

/**
 * Puts the removal of the old member before the stages of the new one. Those count as reached only after the removal,
 * so that the old member's state is not mistaken for the new one's.
 */
export function afterRemoval(id: string, joining: readonly EtcdStage[], who = 'the old member'): EtcdStage[] {
  const left = removeMember(id, who)
  return [
    left,
    ...joining.map((stage) => ({
      ...stage,
      reached: (desired: DesiredState, observed: ObservedState) =>
        left.reached(desired, observed) && stage.reached(desired, observed),
    })),
  ]
}

/** Identifies the old member by its ID, because the new one has the same name. */
function removeMember(id: string, who: string): EtcdStage {
  return {
    name: `${who} has left the cluster`,
    steps: [leave(id)],
    reached: (_, observed) => isRemoved(id, observed),
    // If it started earlier, the new member would take the place of the old one in etcd, but without its data.
    waitUntilReached: true,
  }
}

export const leaveCluster: EtcdStep = {
  name: 'leave',
  barrier: true,
  next: (desired, observed) => (desired.leaves === undefined ? [] : leave(desired.leaves.id).next(desired, observed)),
}

export const removalStepName = 'remove'

/** Removes a member through another one, as its own host may be broken or hostile. A leader hands over the leadership first. */
function leave(id: string): EtcdStep {
  return {
    name: removalStepName,
    barrier: true,
    next: (desired, observed) => {
      const { cluster } = desired
      const member = memberList(observed)?.find((each) => each.id === id)
      const others = reachedHosts(observed).filter(([, on]) => isHealthy(on) && on.etcd?.status?.memberId !== id)
      const healthy = bestLinkedFirst(cluster, observed).find(({ name }) => others.some(([other]) => other === name))
      if (member === undefined || healthy === undefined) return []
      const leads = others.some(([, on]) => on.etcd?.status?.leader === id)
      const transferee = leads ? (successorsOf(observed, id) ?? '') : ''
      const name = nameOf(cluster, observed, member)
      const stops = stopFirst(desired, observed, { id, transferee })
      return [
        {
          host: healthy.name,
          what: `remove ${name} from the cluster`,
          why: `the command removes member ${id}`,
          script: {
            text: remove,
            args: [
              id,
              transferee,
              member.clientUrls.join(','),
              stops.length > 0 ? stopS : '0',
              reached(observed, name)?.process === undefined ? '' : 'runs',
              ...memberAccess(cluster, healthy),
            ],
          },
          timeoutMs: 180_000,
          needsFreshReading: true,
          predict: (before: ObservedState) =>
            withMembers(before, (members) => members.filter((each) => each.id !== id)),
        },
        ...stops,
      ]
    },
  }
}

/** With open watches, a stop takes 7 s. */
const stopS = '20'
const remove = shellFile(import.meta.url, './remove-member.sh')

/** The stages that remove a member. etcd's member list and the member's host show which of them are reached. */
export const leaveStages = stagesWith(
  {
    'out of the cluster': isOut,
    // An unreachable host does not block the stage: a later run cleans it up.
    'off its host': (desired, observed, steps) =>
      isOut(desired, observed) &&
      observed.hosts.has(desired.leaves?.name ?? '') &&
      nextWave(steps, desired, observed).length === 0,
    'its name from all': () => false,
  },
  ['out of the cluster'],
)

function isOut({ leaves }: DesiredState, observed: ObservedState): boolean {
  return leaves !== undefined && isRemoved(leaves.id, observed)
}

/** Limits steps of `down` to the removed member's host, once the member has left and if no other uses the host. */
export function onRemovedHost(steps: readonly EtcdStep[]): EtcdStep[] {
  return steps.map((step) => ({
    ...step,
    next: (desired, observed) => {
      const own = { ...desired, cluster: clusterOn(desired.cluster, desired.leaves ?? {}) }
      return step.next(own, onlyRemovedHost(own, observed))
    },
  }))
}

function onlyRemovedHost({ cluster, leaves }: DesiredState, observed: ObservedState): ObservedState {
  if (leaves === undefined) return { hosts: new Map() }
  const on = reached(observed, leaves.name)
  if (on === undefined || !isRemoved(leaves.id, observed)) return { hosts: new Map() }
  const mustStay = removedHostProblems(cluster, leaves.name, on, observed, leaves.id).length > 0
  return { hosts: new Map(mustStay ? [] : [[leaves.name, on]]) }
}
