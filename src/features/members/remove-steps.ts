import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import type { DesiredState, EtcdStep, EtcdStage } from '#desired/state.ts'
import { nextWave } from '#engine/plan.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isRemoved, isHealthy, memberList, voterName, successorsOf, withMemberList } from '#observe/members.ts'
import { bestLinkedFirst } from '#observe/network/failed-links.ts'
import { reachedHosts, reached, type ObservedState } from '#observe/state.ts'
import { stagesWith } from './add-steps.ts'
import { isCleanedUp, removedHostProblems } from './removed-host.ts'
import { stopFirst } from './stop-first.ts'

/**
 * Returns the stages of a replacement: the removal of the old member, then the stages that add the new one. A stage is
 * a list of steps with a check whether the cluster has `reached` its result, so that a resumed run can skip it. The new
 * member's stages count as reached only after the removal, or the old member's state would be mistaken for the new
 * one's.
 */
export function afterRemoval(id: string, joining: readonly EtcdStage[], who = 'the old member'): EtcdStage[] {
  const removal = removeMember(id, who)
  return [
    removal,
    ...joining.map((stage) => ({
      ...stage,
      reached: (desired: DesiredState, observed: ObservedState) =>
        removal.reached(desired, observed) && stage.reached(desired, observed),
    })),
  ]
}

/** Identifies the old member by its ID, because the new one has the same name. */
function removeMember(id: string, who: string): EtcdStage {
  return {
    name: `${who} has left the cluster`,
    steps: [leave(id)],
    reached: (_, observed) => isRemoved(id, observed),
    // A new member that started before the removal would take the old one's place in etcd, but without its data.
    waitUntilReached: true,
  }
}

/**
 * Takes the member `desired.leaves` out of etcd's member list. As a `barrier`, the step starts only after all earlier
 * changes have succeeded on all hosts.
 */
export const leaveCluster: EtcdStep = {
  name: 'leave',
  barrier: true,
  next: (desired, observed) => (desired.leaves === undefined ? [] : leave(desired.leaves.id).next(desired, observed)),
}

export const removalStepName = 'remove'

/**
 * Removes a member by a command on the host of another one, as its own host may be broken or hostile. A leader hands
 * over the leadership first.
 */
function leave(id: string): EtcdStep {
  return {
    name: removalStepName,
    barrier: true,
    next: (desired, observed) => {
      const { cluster } = desired
      const member = memberList(observed)?.find((each) => each.id === id)
      const healthyOthers = reachedHosts(observed).filter(
        ([, hostState]) => isHealthy(hostState) && hostState.etcd?.status?.memberId !== id,
      )
      const executor = bestLinkedFirst(cluster, observed).find(({ name }) =>
        healthyOthers.some(([other]) => other === name),
      )
      if (member === undefined || executor === undefined) return []
      const isLeader = healthyOthers.some(([, hostState]) => hostState.etcd?.status?.leader === id)
      const transferee = isLeader ? (successorsOf(cluster, observed, id) ?? '') : ''
      const name = voterName(cluster, observed, member)
      const stops = stopFirst(desired, observed, { id, transferee })
      return [
        {
          host: executor.name,
          what: `remove ${name} from the cluster`,
          why: `the command removes member ${id}`,
          script: {
            text: removeScript,
            // The member, its successors as leader, its URLs, how long to wait for its stop, and whether it runs.
            args: [
              id,
              transferee,
              member.clientUrls.join(','),
              stops.length > 0 ? stopFirstSeconds : '0',
              reached(observed, name)?.process === undefined ? '' : 'runs',
              ...memberAccess(cluster, executor),
            ],
          },
          timeoutMs: 180_000,
          // The removal is safe only in the present state, so all hosts are read and checked again before it.
          needsFreshReading: true,
          predict: (before: ObservedState) =>
            withMemberList(before, (members) => members.filter((each) => each.id !== id)),
        },
        ...stops,
      ]
    },
  }
}

/** The seconds that the removal waits for the member to stop first. With open watches, a stop takes 7 s. */
const stopFirstSeconds = '20'
const removeScript = shellFile(import.meta.url, './remove-member.sh')

/**
 * Completes the stages of `member remove`. Each names the result that it `brings`, and gets the check for that result.
 * The cleanup of the host counts as reached even if it was skipped, so it also gets `isComplete`, which tells whether
 * to report it as done.
 */
export function leaveStages(stages: Parameters<typeof withReachedChecks>[0]): EtcdStage[] {
  return withReachedChecks(stages).map((stage, index) =>
    stages[index]?.brings === 'off its host'
      ? {
          ...stage,
          isComplete: ({ cluster, leaves }, observed) => leaves !== undefined && isCleanedUp(cluster, leaves, observed),
        }
      : stage,
  )
}

const withReachedChecks = stagesWith(
  {
    'out of the cluster': isOut,
    // An unreachable host does not block the stage: a later run cleans it up.
    'off its host': (desired, observed, steps) =>
      isOut(desired, observed) &&
      observed.hosts.has(desired.leaves?.name ?? '') &&
      nextWave(steps, desired, observed).length === 0,
    // The last stage deletes the member from the settings of the others. It never counts as reached, so it always runs.
    'its name from all': () => false,
  },
  // The run waits for this result before it goes on.
  ['out of the cluster'],
)

function isOut({ leaves }: DesiredState, observed: ObservedState): boolean {
  return leaves !== undefined && isRemoved(leaves.id, observed)
}

/**
 * Reuses the cleanup steps of `down` for the removed member's host alone. They run only after the member has left, and
 * only if the host has no other purpose now. Their changes are `optional`, so a failure is only a warning: the run must
 * go on, so that the other members forget this one and refuse its keys.
 */
export function onRemovedHost(steps: readonly EtcdStep[]): EtcdStep[] {
  return steps.map((step) => ({
    ...step,
    next: (desired, observed) => {
      const hostDesired = { ...desired, cluster: clusterOn(desired.cluster, desired.leaves ?? {}) }
      const next = `fix the cause, then: ${suggest`member remove ${desired.leaves?.name ?? ''}`}`
      const optional = { risk: 'the cleanup has failed', next }
      return step.next(hostDesired, onlyRemovedHost(hostDesired, observed)).map((change) => ({ ...change, optional }))
    },
  }))
}

function onlyRemovedHost({ cluster, leaves }: DesiredState, observed: ObservedState): ObservedState {
  if (leaves === undefined) return { hosts: new Map() }
  const hostState = reached(observed, leaves.name)
  if (hostState === undefined || !isRemoved(leaves.id, observed)) return { hosts: new Map() }
  const mustStay = removedHostProblems(cluster, leaves.name, hostState, observed, leaves.id).length > 0
  return { hosts: new Map(mustStay ? [] : [[leaves.name, hostState]]) }
}
