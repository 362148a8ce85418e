import { isDeepStrictEqual } from 'node:util'

import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refuse } from '#engine/refuse.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { endDowngrade } from '#features/upgrade/api.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { voters } from '#observe/members.ts'
import { addedMember, isHalfJoined } from '#preflight/members/partial-join.ts'
import { nodeOf, withSuspended } from '#preflight/typed-operation.ts'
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
import { checkWritableData } from './read-only-data.ts'
import { afterRemoval, removalStepName } from './remove-steps.ts'
import { leaverRecorded } from './removed-member.ts'

/** How a node joins, possibly while other operations are suspended. */
export interface JoinPlan {
  /** Returns the session with the members and the new node. */
  among(session: Session): Session
  /** Returns the cluster for which the new member is set up. */
  setUpFor(cluster: Cluster): Cluster
  change: ClusterChange
  stages(usual: readonly EtcdStage[]): readonly EtcdStage[]
  note?: string | undefined
}

export async function joinOf(
  session: Session,
  name: NodeName,
  { unfinished, suspended, observed }: BeforeRun,
): Promise<JoinPlan> {
  const others = { hosts: new Map([...observed.hosts].filter(([host]) => host !== name)) }
  const joining = await joiningDuring(session, suspended, others)
  // One host must not get a new member with http or an old release by claiming an operation.
  if (joining !== undefined && unfinished?.claimed === true) {
    const isCommon = hostsClaiming(unfinished, observed).length >= quorumOf(voters(session.cluster, observed).length)
    if (!isCommon) refuse(session, checkUnfinished(unfinished, undefined, observed))
  }
  const { clusterDuring, clusterAt } = joining?.change ?? {}
  // etcd accepts one learner at a time. The suspended operation adds its own again.
  const [learner] = withSuspended(suspended).flatMap((record) => {
    const entry = addedMember(session.cluster, record, observed)
    return entry !== undefined && isHalfJoined(entry) ? [{ name: nodeOf(record) ?? '', id: entry.id }] : []
  })
  return {
    among: (now) => {
      const members = amongMembers(now, name, observed)
      const connections = new Map([...members.connections].filter(([host]) => host !== learner?.name))
      return { ...members, connections, cluster: withoutNode(members.cluster, learner?.name ?? '') }
    },
    setUpFor: (cluster) => {
      const during = clusterDuring?.(cluster) ?? cluster
      return clusterAt?.(during, undefined) ?? during
    },
    change: withExtraCheck(
      { ...joining?.change, joins: name, ...(learner && { leaves: learner }) },
      ({ cluster }, now) => checkWritableData(cluster, name, now),
    ),
    stages: (usual) => {
      const stages = usual.map(withoutDowngrade).map((stage) => (joining ? forNewMemberOnly(stage, joining) : stage))
      return learner === undefined ? stages : afterRemoval(learner.id, stages, `the learner ${learner.name}`)
    },
    note: joining?.note?.(name),
  }
}

export function withExtraCheck(change: ClusterChange, check: NonNullable<ClusterChange['check']>): ClusterChange {
  return { ...change, check: (run, observed) => [...(change.check?.(run, observed) ?? []), ...check(run, observed)] }
}

/** etcd admits no member while a downgrade is enabled. A suspended downgrade enables it again when it resumes. */
function withoutDowngrade(stage: EtcdStage): EtcdStage {
  return { ...stage, steps: stage.steps.flatMap((step) => (step === addMember ? [endDowngrade, step] : step)) }
}

/** Besides `addMember`, these steps may run on other hosts: they change etcd's own state, or mark a formed cluster. */
const forWholeCluster = new Set([removalStepName, endDowngrade.name, promote.name, rememberFormed.name])

/** Only the suspended operation may change the files of the other members. */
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

/** Returns how other commands must see the members while the operations below this one are suspended. */
export async function suspendedChange({ suspended }: OperationRecord): Promise<ClusterChange> {
  return (suspended && (await knownOperation(suspended))?.running) ?? {}
}

/** The argument with which `--abort` brings back an operation that the repair would have ended or shortened. */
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

/** Whether a node has its name or its host. */
export function sharesNameOrHost(nodes: readonly Node[], node: Node): boolean {
  return nodes.some(({ name, ssh }) => name === node.name || isSameSshTarget(ssh, node.ssh))
}

/** Behind forwarded ports or jump hosts, all hosts may have the same SSH address. */
export function isSameSshTarget(one: Node['ssh'], other: Node['ssh']): boolean {
  const route = (ssh: Node['ssh']) => [...ssh.jump, ssh].map(({ host, port }) => ({ host, port }))
  return isDeepStrictEqual(route(one), route(other))
}

export function withNodes(session: Session, more: readonly Node[]): Session {
  const nodes = [...session.cluster.nodes.filter(({ name }) => !more.some((node) => node.name === name)), ...more]
  return { ...session, cluster: { ...session.cluster, nodes } }
}
