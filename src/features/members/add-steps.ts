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
  withMembers,
} from '#observe/members.ts'
import { bestLinkedFirst } from '#observe/network/failed-links.ts'
import { reached, reachedHosts, withHost, type ObservedState } from '#observe/state.ts'
import { hostChange } from '#steps/host-change.ts'
import { startMember } from '#steps/scripts/start-and-restart.ts'
import { memberFailure, memberState } from '#steps/scripts/startup-failure.ts'
import { healthyAfterStart } from '#steps/start.ts'
import { withGrowth } from '#steps/with-growth.ts'

/** A stage of a playbook that names its result. */
export interface ResultStage<Result> {
  name: string
  brings: Result
  steps: readonly EtcdStep[]
}

export type IsReached = (desired: DesiredState, observed: ObservedState, steps: readonly EtcdStep[]) => boolean

/** Gives each stage the `reached` check for its result. The run waits until each `awaited` result is reached. */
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

/** The stages that add a member. etcd's member list and the new member's health show which of them are reached. */
export const joinStages = stagesWith(
  {
    files: (desired, observed, steps) => nextWave(steps, desired, observed).length === 0,
    'a member': (desired, observed) => entryOf(desired, observed) !== undefined && serves(desired, observed),
    'a voter': (desired, observed) =>
      entryOf(desired, observed)?.isLearner === false && isHealthy(reached(observed, newMember(desired)?.name ?? '')),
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
    const [node, healthy] = [newMember(desired), healthyNode(desired, observed)]
    if (node === undefined || healthy === undefined || mayBeMember(cluster, node, observed)) return []
    const url = peerUrl(cluster, node)
    const learner = joinsAsLearner(cluster)
    return [
      {
        host: healthy.name,
        what: `add ${node.name} to the cluster${learner ? ' as a learner' : ''}`,
        why: "it is not in etcd's member list",
        script: { text: add, args: [node.name, url, learner ? '--learner' : '', ...memberAccess(cluster, healthy)] },
        timeoutMs: 60_000,
        predict: (before: ObservedState) =>
          withEntry(before, { id: futureId, name: '', peerUrls: [url], clientUrls: [], isLearner: learner }),
      },
    ]
  },
}

/** A learner answers only reads that need no quorum, so its start waits for such a read. */
export const startNewMember: EtcdStep = {
  name: 'start of the new member',
  barrier: true,
  next: (desired, observed) => {
    const node = newMember(desired)
    const member = node && desired.members.get(node.name)
    const entry = entryOf(desired, observed)
    if (node === undefined || member === undefined || entry === undefined || serves(desired, observed)) return []
    const { cluster } = desired
    const { isLearner } = entry
    return [
      hostChange(node.name, {
        what: 'start the member',
        why: 'it has been added',
        script: withGrowth(
          { text: isLearner ? startLearner : startMember, args: memberArguments(cluster, node) },
          `${clusterOn(cluster, node).paths.data}/member/snap`,
          neededBytes(observed),
        ),
        timeoutMs: longestMs,
        stateOf: memberState,
        explain: memberFailure(cluster, node, 'start the member', hasQuorum(cluster, observed), { isNew: true }),
        after: (now) => {
          const { etcd, ...runs } = healthyAfterStart(now, member)
          return { ...runs, etcd: { ...etcd, healthy: !isLearner, answers: true } }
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
    const [node, healthy, entry] = [newMember(desired), healthyNode(desired, observed), entryOf(desired, observed)]
    if (node === undefined || healthy === undefined || entry?.isLearner !== true) return []
    const [url = ''] = outsideClientUrls(cluster, node)
    const change: EtcdChange = {
      host: healthy.name,
      what: `make ${node.name} a voter once it has caught up`,
      why: 'it is a learner',
      script: { text: promoteOnceCaughtUp, args: [entry.id, url, ...memberAccess(cluster, healthy)] },
      timeoutMs: longestMs,
      stateOf: memberState,
      predict: (before) =>
        withHost(withEntry(before, { ...entry, isLearner: false }), node.name, ({ etcd }) => ({
          etcd: etcd && { ...etcd, healthy: true },
        })),
    }
    return [change]
  },
}

/** The scripts end much earlier if the member makes no progress. */
const longestMs = 6 * 3_600_000

/** A prediction cannot know the ID that etcd will choose. */
const futureId = 'known once added'

export function newMember({ cluster, joins }: Pick<DesiredState, 'cluster' | 'joins'>): Node | undefined {
  return cluster.nodes.find(({ name }) => name === joins)
}

export function knowsMembers(observed: ObservedState): boolean {
  return memberList(observed) !== undefined
}

/** Returns undefined also if the entry may belong to another node. */
export function entryOf(
  desired: Pick<DesiredState, 'cluster' | 'joins'>,
  observed: ObservedState,
): MemberEntry | undefined {
  const node = newMember(desired)
  return node && memberOfNode(desired.cluster, node.name, observed)
}

function serves(desired: DesiredState, observed: ObservedState): boolean {
  const on = reached(observed, newMember(desired)?.name ?? '')
  // The members may run a later release than the inventory names, and then have learners.
  const hasLearners = joinsAsLearner(desired.cluster) || entryOf(desired, observed)?.isLearner === true
  return isHealthy(on) || (hasLearners && on?.etcd?.answers === true)
}

function healthyNode(desired: DesiredState, observed: ObservedState): Node | undefined {
  const names = reachedHosts(observed)
    .filter(([name, on]) => name !== desired.joins && isHealthy(on))
    .map(([name]) => name)
  return bestLinkedFirst(desired.cluster, observed).find(({ name }) => names.includes(name))
}

function withEntry(observed: ObservedState, entry: MemberEntry): ObservedState {
  return withMembers(observed, (members) => [...members.filter(({ id }) => id !== entry.id), entry])
}

const add = shellFile(import.meta.url, './add-member.sh')

const promoteOnceCaughtUp = shellFile(import.meta.url, './promote-once-caught-up.sh')

export const startLearner = shellFile(import.meta.url, './start-learner.sh')
