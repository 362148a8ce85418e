import { shellFile } from '#base/shell-file.ts'
import type { DesiredState, EtcdChange, EtcdStep, EtcdStage } from '#desired/state.ts'
import { nextWave } from '#engine/plan.ts'
import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { minorSeries } from '#etcd/releases/versions.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { outsideClientUrls, peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { neededBytes } from '#observe/data/stored-database.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import {
  hasQuorum,
  isHealthy,
  mayBeMember,
  memberArguments,
  memberList,
  memberOfNode,
  withMemberList,
} from '#observe/members.ts'
import { bestLinkedFirst } from '#observe/network/failed-links.ts'
import { reached, reachedHosts, withHost, type ObservedState } from '#observe/state.ts'
import { hostChange } from '#steps/host-change.ts'
import { startMember } from '#steps/scripts/start-and-restart.ts'
import { memberFailure, memberState } from '#steps/scripts/startup-failure.ts'
import { healthyAfterStart } from '#steps/start.ts'
import { withGrowth } from '#steps/with-growth.ts'

/**
 * A stage is a list of steps that leads to one intermediate state of the cluster. `brings` names that state. A step's
 * `next` compares the desired with the observed state, and returns the changes that are still needed. Each change
 * predicts the state that it leaves (`predict` or `after`). A step with `barrier` starts only after all earlier changes
 * have succeeded on all hosts.
 */
export interface ResultStage<Result> {
  name: string
  brings: Result
  steps: readonly EtcdStep[]
}

/** Whether the cluster has the result of a stage already. */
export type IsReached = (desired: DesiredState, observed: ObservedState, steps: readonly EtcdStep[]) => boolean

/**
 * Returns a function that gives each stage the check in `reaches` for its result. After a stage whose result is
 * `awaited`, the run waits until that check passes.
 */
export function stagesWith<Result extends string>(
  reaches: Record<Result, IsReached>,
  awaited: readonly NoInfer<Result>[],
) {
  return (stages: readonly ResultStage<Result>[]): EtcdStage[] =>
    stages.map(({ name, steps, brings }) => ({
      name,
      steps,
      reached: (desired, observed) => reaches[brings](desired, observed, steps),
      ...(awaited.includes(brings) && { waitUntilReached: true }),
    }))
}

/**
 * The results of the stages that add a member, in order: its host has the files, it is a member that answers, it is a
 * voter, and the settings of all members name it. The last never counts as reached, so that stage always runs.
 */
export const joinStages = stagesWith(
  {
    files: (desired, observed, steps) => nextWave(steps, desired, observed).length === 0,
    'a member': (desired, observed) =>
      newMemberEntry(desired, observed) !== undefined && newMemberAnswers(desired, observed),
    'a voter': (desired, observed) =>
      newMemberEntry(desired, observed)?.isLearner === false &&
      isHealthy(reached(observed, newMember(desired)?.name ?? '')),
    'its name to all': () => false,
  },
  ['a member', 'a voter'],
)

/** Since etcd 3.4, a new member joins as a learner, which has no vote until it has caught up. */
export function joinsAsLearner({ version }: Pick<Cluster, 'version'>): boolean {
  return minorSeries(version) !== '3.3'
}

/** Adds the new member through a healthy one, as a learner if etcd has learners. */
export const addMember: EtcdStep = {
  name: 'add',
  barrier: true,
  next: (desired, observed) => {
    const { cluster } = desired
    const node = newMember(desired)
    const healthy = healthyNode(desired, observed)
    if (node === undefined || healthy === undefined || mayBeMember(cluster, node, observed)) return []
    const url = peerUrl(cluster, node)
    const asLearner = joinsAsLearner(cluster)
    return [
      {
        host: healthy.name,
        what: `add ${node.name} to the cluster${asLearner ? ' as a learner' : ''}`,
        why: "it is not in etcd's member list",
        script: {
          text: addMemberScript,
          args: [node.name, url, asLearner ? '--learner' : '', ...memberAccess(cluster, healthy)],
        },
        timeoutMs: 60_000,
        predict: (before: ObservedState) =>
          withEntry(before, { id: futureId, name: '', peerUrls: [url], clientUrls: [], isLearner: asLearner }),
      },
    ]
  },
}

/**
 * Starts the new member, and waits until it answers. For a learner that means a read without quorum, as it serves no
 * other.
 */
export const startNewMember: EtcdStep = {
  name: 'start of the new member',
  barrier: true,
  next: (desired, observed) => {
    const node = newMember(desired)
    const member = node && desired.members.get(node.name)
    const entry = newMemberEntry(desired, observed)
    if (node === undefined || member === undefined || entry === undefined || newMemberAnswers(desired, observed))
      return []
    const { cluster } = desired
    const { isLearner } = entry
    return [
      hostChange(node.name, {
        what: 'start the member',
        why: 'it has been added',
        // The member first receives a snapshot from the leader, so the growth of this directory shows its progress.
        script: withGrowth(
          { text: isLearner ? startLearner : startMember, args: memberArguments(cluster, node) },
          `${clusterOn(cluster, node).paths.data}/member/snap`,
          neededBytes(observed),
        ),
        timeoutMs: catchUpTimeoutMs,
        stateOf: memberState,
        explain: memberFailure(cluster, node, 'start the member', hasQuorum(cluster, observed), { isNew: true }),
        after: (before) => {
          const { etcd, ...hostAfterStart } = healthyAfterStart(before, member)
          return { ...hostAfterStart, etcd: { ...etcd, healthy: !isLearner, answers: true } }
        },
      }),
    ]
  },
}

/** Makes the learner a voter. etcd refuses until it has caught up; meanwhile the script reports its progress. */
export const promote: EtcdStep = {
  name: 'promote',
  barrier: true,
  next: (desired, observed) => {
    const { cluster } = desired
    const node = newMember(desired)
    const healthy = healthyNode(desired, observed)
    const entry = newMemberEntry(desired, observed)
    if (node === undefined || healthy === undefined || entry?.isLearner !== true) return []
    const [url = ''] = outsideClientUrls(cluster, node)
    const change: EtcdChange = {
      host: healthy.name,
      what: `make ${node.name} a voter once it has caught up`,
      why: 'it is a learner',
      script: { text: promoteOnceCaughtUp, args: [entry.id, url, ...memberAccess(cluster, healthy)] },
      timeoutMs: catchUpTimeoutMs,
      stateOf: memberState,
      predict: (before) =>
        withHost(withEntry(before, { ...entry, isLearner: false }), node.name, ({ etcd }) => ({
          etcd: etcd && { ...etcd, healthy: true },
        })),
    }
    return [change]
  },
}

/** The timeout for a new member to catch up. The scripts give up much earlier if it makes no progress. */
const catchUpTimeoutMs = 6 * 3_600_000

/** Stands in for the new member's ID in a prediction, as etcd chooses the ID when it adds the member. */
const futureId = 'known once added'

/** The node that this run adds, which `joins` names. */
export function newMember({ cluster, joins }: Pick<DesiredState, 'cluster' | 'joins'>): Node | undefined {
  return cluster.nodes.find(({ name }) => name === joins)
}

export function knowsMembers(observed: ObservedState): boolean {
  return memberList(observed) !== undefined
}

/** The new member's entry in etcd's member list. Undefined if there is none, or if it may belong to another node. */
export function newMemberEntry(
  desired: Pick<DesiredState, 'cluster' | 'joins'>,
  observed: ObservedState,
): MemberEntry | undefined {
  const node = newMember(desired)
  return node && memberOfNode(desired.cluster, node.name, observed)
}

function newMemberAnswers(desired: DesiredState, observed: ObservedState): boolean {
  const hostState = reached(observed, newMember(desired)?.name ?? '')
  // The members may run a later release than the inventory names, and then have learners.
  const hasLearners = joinsAsLearner(desired.cluster) || newMemberEntry(desired, observed)?.isLearner === true
  return isHealthy(hostState) || (hasLearners && hostState?.etcd?.answers === true)
}

function healthyNode(desired: DesiredState, observed: ObservedState): Node | undefined {
  const names = reachedHosts(observed)
    .filter(([name, hostState]) => name !== desired.joins && isHealthy(hostState))
    .map(([name]) => name)
  return bestLinkedFirst(desired.cluster, observed).find(({ name }) => names.includes(name))
}

function withEntry(observed: ObservedState, entry: MemberEntry): ObservedState {
  return withMemberList(observed, (members) => [...members.filter(({ id }) => id !== entry.id), entry])
}

const addMemberScript = shellFile(import.meta.url, './add-member.sh')

const promoteOnceCaughtUp = shellFile(import.meta.url, './promote-once-caught-up.sh')

export const startLearner = shellFile(import.meta.url, './start-learner.sh')
