import { refusedError } from '#base/errors.ts'
import type { BootstrapState } from '#desired/formation.ts'
import type { DesiredState, StageTarget } from '#desired/state.ts'
import { observeWith } from '#engine/observe.ts'
import { allWaves, stageAt, type Wave } from '#engine/plan.ts'
import { refuse } from '#engine/refuse.ts'
import { memberList, memberOfNode, withMemberList } from '#observe/members.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import type { ObservedState } from '#observe/state.ts'
import { closeAll } from '#session/connect.ts'
import { operationKinds } from '#session/feature.ts'
import { machineContext } from '#session/machines.ts'
import type { NeededOperation } from '#session/operation/for-edit.ts'
import type { KnownOperation } from '#session/operation/recorded.ts'
import { knownOperation } from '#session/operation/registry.ts'
import type { CommonOptions } from '#session/options.ts'
import { contextOf, type Session } from '#session/session.ts'
import { openProvider, type EtcdProvider } from '#session/stages/etcd-provider.ts'
import { singleChange } from '#session/stages/scope.ts'
import { amongMembers, withoutNewNodes } from '#session/without-new-nodes.ts'
import type { PlannedCommand } from './plan-text.ts'

/** The operations that must run before `up`, and their predicted result. */
export interface PlannedOperations {
  commands: PlannedCommand[]
  predicted: ObservedState
  formation: BootstrapState
}

type Operation = NeededOperation & KnownOperation

/**
 * Plans the operations that apply the edits which `up` refuses, such as a new version or a new node. Each is planned
 * with its real stages, on the predicted result of the earlier ones. Returns undefined if no operation applies.
 */
export async function planOperations(
  session: Session,
  options: CommonOptions,
  firstReading: ObservedState,
): Promise<PlannedOperations | undefined> {
  const operations = await neededOperations(session, firstReading)
  if (operations.length === 0) return undefined
  refuseCombination(operations)

  // The hosts of deleted nodes are not connected yet, and some operations have probes of their own.
  const leaving = operations.flatMap(({ running }) => running.leaves?.node ?? [])
  const opened = await machineContext({ ...session, options, command: 'plan' }).connect(leaving)
  try {
    const connections = new Map([...session.connections, ...opened])
    const everyHost = {
      ...session,
      connections,
      cluster: { ...session.cluster, nodes: [...session.cluster.nodes, ...leaving] },
    }
    const reader = await openProvider(everyHost, { probes: operations.flatMap(({ running }) => running.probes ?? []) })
    const observed = await observeWith(reader, { ...contextOf(everyHost), probes: reader.probes })
    return await planInTurn({ ...session, connections }, operations, await withPeerPorts(everyHost, observed))
  } finally {
    closeAll(opened)
  }
}

/** Returns the operations in their order. New members come last, so that they begin with all other edits. */
async function neededOperations(session: Session, observed: ObservedState): Promise<Operation[]> {
  const operations: Operation[] = []
  for (const { forEdit } of operationKinds().values())
    for (const needed of (await (await forEdit?.())?.(session, observed)) ?? []) {
      const known = await knownOperation(needed.record)
      if (known !== undefined) operations.push({ ...needed, ...known })
    }
  return operations.toSorted((a, b) => Number(isAddition(a)) - Number(isAddition(b)))
}

function isAddition({ running }: Operation): boolean {
  return running.joins !== undefined
}

/** An operation ignores new nodes, but refuses the edit that another operation must apply. */
function refuseCombination(operations: readonly Operation[]): void {
  const names = new Set(operations.filter((each) => !isAddition(each)).map(({ record }) => record.name))
  if (names.size < 2) return
  throw refusedError({
    code: 'edits-conflict',
    message: `the edits of the inventory need ${[...names].join(' and ')}, but each of these refuses the other edit`,
    tried: "compare etcd's members with the inventory",
    next: 'keep only one of these edits, apply it, and then make the next',
  })
}

async function planInTurn(
  session: Session,
  operations: readonly Operation[],
  observed: ObservedState,
): Promise<PlannedOperations | undefined> {
  const commands: PlannedCommand[] = []
  // Checks need facts that no prediction has, so they get the real hosts, only without the removed members.
  let checked = observed
  let predicted = observed
  let formation: BootstrapState | undefined
  for (const operation of operations) {
    const { record, notes, running } = operation
    const checking = sessionOf(session, operation, checked)
    const checker = await openProvider(checking, { ...running, scope: singleChange })
    const hosts = connectedIn(checking, checked)
    refuse(session, checker.check(hosts))
    refuse(session, (await operation.check?.(checking, hosts)) ?? [])
    // Only the first operation meets the present cluster, with which `prepare` compares `pki/` and the inventory.
    if (formation === undefined) {
      const desired = await desiredOf(checker, hosts)
      refuse(session, checker.checkDesired(desired, hosts))
      formation = desired.formation
    }

    const planning = sessionOf(session, operation, predicted)
    const provider = await openProvider(planning, { ...running, scope: singleChange, formation })
    const { waves, after } = await predictStages(provider, operation, connectedIn(planning, predicted))
    commands.push({ line: record.finish, notes, waves })
    predicted = afterOperation(session, operation, { hosts: new Map([...predicted.hosts, ...after.hosts]) }, after)
    if (running.leaves !== undefined) checked = afterOperation(session, operation, checked, after)
  }
  return formation && { commands, predicted, formation }
}

/** Narrows the session to the members, and the node that the operation adds or removes. */
function sessionOf(session: Session, { running: { joins, leaves } }: Operation, state: ObservedState): Session {
  const name = joins ?? leaves?.name
  return name === undefined ? withoutNewNodes(session, state) : amongMembers(session, name, state)
}

function connectedIn({ connections }: Session, { hosts }: ObservedState): ObservedState {
  return { hosts: new Map([...hosts].filter(([host]) => connections.has(host))) }
}

async function predictStages(
  provider: EtcdProvider,
  { stages }: Operation,
  before: ObservedState,
): Promise<{ waves: Wave<ObservedState>[]; after: ObservedState }> {
  const waves: Wave<ObservedState>[] = []
  let after = before
  for (const stage of stages.slice(stageAt(stages, await desiredOf(provider, before), before))) {
    const ofStage = allWaves(stage, await desiredOf(provider, after, stage.target), after)
    waves.push(...ofStage)
    after = ofStage.flat().reduce((state, change) => change.predict(state), after)
  }
  return { waves, after }
}

async function desiredOf(provider: EtcdProvider, state: ObservedState, target?: StageTarget): Promise<DesiredState> {
  const desired = await provider.prepare(state, { purpose: 'plan', ...(target !== undefined && { target }) })
  if (desired === undefined) throw new Error('nothing was prepared')
  return desired
}

/** Gives all hosts of `state` the member list that the operation leaves in `result`, and drops a removed host. */
function afterOperation(
  { cluster }: Session,
  { running: { joins, leaves } }: Operation,
  state: ObservedState,
  result: ObservedState,
): ObservedState {
  // etcd chooses the ID of a new member. Its name stands in for it, so that several new members differ.
  const added = joins === undefined ? undefined : memberOfNode(cluster, joins, result)
  const members = (memberList(result) ?? []).map((member) =>
    joins !== undefined && member === added ? { ...member, id: joins, name: joins } : member,
  )
  return withMemberList({ hosts: new Map([...state.hosts].filter(([host]) => host !== leaves?.name)) }, () => members)
}
