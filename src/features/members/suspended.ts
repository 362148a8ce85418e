import { isDeepStrictEqual } from 'node:util'

import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refuse } from '#engine/refuse.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { endDowngrade } from '#features/upgrade/api.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { voters } from '#observe/members.ts'
import { checkWritableData } from '#preflight/data/renamable.ts'
import { addedMember, isHalfJoined } from '#preflight/members/partial-join.ts'
import { operationNode, withSuspended } from '#preflight/typed-operation.ts'
import { checkUnfinished, hostsClaiming } from '#preflight/unfinished.ts'
import type { JoinRules } from '#session/operation/recorded.ts'
import { joiningDuring, knownOperation } from '#session/operation/registry.ts'
import type { BeforeRun } from '#session/operation/run.ts'
import type { Session } from '#session/session.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { amongMembers } from '#session/without-new-nodes.ts'
import { rememberFormed } from '#steps/formed-marker.ts'
import { addMember, promote } from './add-steps.ts'
import { memberOperationArgs } from './arguments.ts'
import { afterRemoval, removalStepName } from './remove-steps.ts'
import { leaverRecorded } from './removed-member.ts'

/**
 * How a node joins the cluster. If another operation, such as an upgrade, is unfinished, the join suspends it, and it
 * resumes later. The new member must then be set up like the others at that point, for example with the old release.
 */
export interface JoinPlan {
  /** Narrows the session to the present members and the new node. */
  among(session: Session): Session
  /** Turns the inventory's cluster into the one that the members have during the suspended operation. */
  setUpFor(cluster: Cluster): Cluster
  /** The options for the checks and stages of the run. */
  change: ClusterChange
  /** Adapts the usual stages of an addition to the suspended operation. */
  stages(usual: readonly EtcdStage[]): readonly EtcdStage[]
  note?: string | undefined
}

/** Plans how a node joins, with the settings that a suspended operation, such as an upgrade, requires of it. */
export async function planJoin(
  session: Session,
  name: NodeName,
  { unfinished, suspended, observed }: BeforeRun,
): Promise<JoinPlan> {
  const otherHosts = { hosts: new Map([...observed.hosts].filter(([host]) => host !== name)) }
  const joinRules = await joiningDuring(session, suspended, otherHosts)
  // A `claimed` record is one that the hosts have, but not the controller. Trust it only if a majority has it.
  // Otherwise a single host could invent an operation that sets the new member up with http or an old release.
  if (joinRules !== undefined && unfinished?.claimed === true) {
    const isOnMajority =
      hostsClaiming(unfinished, observed).length >= quorumOf(voters(session.cluster, observed).length)
    if (!isOnMajority) refuse(session, checkUnfinished(unfinished, undefined, observed))
  }
  const { clusterDuring, clusterAt } = joinRules?.change ?? {}
  // etcd accepts one learner at a time. If a suspended operation has added one, remove it; that operation adds it again
  // when it resumes.
  const [learner] = withSuspended(suspended).flatMap((record) => {
    const entry = addedMember(session.cluster, record, observed)
    return entry !== undefined && isHalfJoined(entry) ? [{ name: operationNode(record) ?? '', id: entry.id }] : []
  })
  return {
    among: (fullSession) => {
      const narrowed = amongMembers(fullSession, name, observed)
      const connections = new Map([...narrowed.connections].filter(([host]) => host !== learner?.name))
      return { ...narrowed, connections, cluster: withoutNode(narrowed.cluster, learner?.name ?? '') }
    },
    setUpFor: (cluster) => {
      const during = clusterDuring?.(cluster) ?? cluster
      return clusterAt?.(during, undefined) ?? during
    },
    change: withExtraCheck(
      { ...joinRules?.change, joins: name, ...(learner && { leaves: { ...learner, rejoins: true } }) },
      ({ cluster }, current) => checkWritableData(cluster, name, current),
    ),
    stages: (usual) => {
      const stages = usual
        .map(withoutDowngrade)
        .map((stage) => (joinRules ? forNewMemberOnly(stage, joinRules) : stage))
      return learner === undefined ? stages : afterRemoval(learner.id, stages, `the learner ${learner.name}`)
    },
    note: joinRules?.note?.(name),
  }
}

export function withExtraCheck(change: ClusterChange, check: NonNullable<ClusterChange['check']>): ClusterChange {
  return { ...change, check: (run, observed) => [...(change.check?.(run, observed) ?? []), ...check(run, observed)] }
}

/**
 * Ends an enabled downgrade before the member is added, as etcd admits no member during one. A suspended downgrade
 * enables it again when it resumes.
 */
function withoutDowngrade(stage: EtcdStage): EtcdStage {
  return { ...stage, steps: stage.steps.flatMap((step) => (step === addMember ? [endDowngrade, step] : step)) }
}

/**
 * The steps that `forNewMemberOnly` does not limit, besides `addMember`. They change etcd's own state or write the
 * bootstrap marker, but touch no member's settings.
 */
const forWholeCluster = new Set([removalStepName, endDowngrade.name, promote.name, rememberFormed.name])

/**
 * Limits a stage to the new member's host, as only the suspended operation may change the files of the other members.
 */
function forNewMemberOnly(stage: EtcdStage, { add = (step) => [step] }: JoinRules): EtcdStage {
  const limited = (step: EtcdStep): EtcdStep => ({
    ...step,
    next: (desired, observed) =>
      step
        .next({ ...desired, on: new Set([desired.joins ?? '']) }, observed)
        .filter(({ host }) => host === desired.joins),
  })
  const steps = stage.steps.flatMap((step) =>
    step === addMember ? add(step) : forWholeCluster.has(step.name) ? step : limited(step),
  )
  return { ...stage, steps }
}

/** Returns the run options of the operation that this one has suspended, such as an upgrade that mixes releases. */
export async function suspendedChange({ suspended }: OperationRecord): Promise<ClusterChange> {
  return (suspended && (await knownOperation(suspended))?.running) ?? {}
}

/**
 * Removing or replacing a member can end or shorten another unfinished operation, whose record (`unfinished`) then
 * differs from what stays `suspended`. Returns the original for the new record, so that `--abort` can bring it back.
 */
export function replacedArgument({ unfinished, suspended }: BeforeRun): { replaced?: OperationRecord } {
  return unfinished === undefined || isDeepStrictEqual(unfinished, suspended) ? {} : { replaced: unfinished }
}

export function replacedRecord(record: OperationRecord): OperationRecord | undefined {
  return memberOperationArgs(record).replaced
}

/** The nodes of unfinished removals. They have left the inventory, but their members may still vote. */
export function leavingNodes({ nodes }: Cluster, record: OperationRecord | undefined): Node[] {
  return withSuspended(record)
    .filter(({ name, claimed }) => name === 'member remove' && claimed !== true)
    .flatMap((removal) => leaverRecorded(removal)?.node ?? [])
    .filter((node) => !sharesNameOrHost(nodes, node))
}

/** Whether one of `nodes` has the name or the SSH target of `node`. */
export function sharesNameOrHost(nodes: readonly Node[], node: Node): boolean {
  return nodes.some(({ name, ssh }) => name === node.name || isSameSshTarget(ssh, node.ssh))
}

/** Compares host, port and jump hosts. Behind forwarded ports or jump hosts, all nodes may have the same SSH host. */
export function isSameSshTarget(one: Node['ssh'], other: Node['ssh']): boolean {
  const route = (ssh: Node['ssh']) => [...ssh.jump, ssh].map(({ host, port }) => ({ host, port }))
  return isDeepStrictEqual(route(one), route(other))
}

/** Adds nodes to the session's cluster. They replace any nodes of the same names. */
export function withNodes(session: Session, more: readonly Node[]): Session {
  const nodes = [...session.cluster.nodes.filter(({ name }) => !more.some((node) => node.name === name)), ...more]
  return { ...session, cluster: { ...session.cluster, nodes } }
}
