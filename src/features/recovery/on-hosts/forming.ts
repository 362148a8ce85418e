import { timeForSize } from '#base/time-for-size.ts'
import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import type { NodeName } from '#inventory/model.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { runStages, type Running } from '#session/stages/run-stages.ts'
import { ownChange } from '#session/stages/scope.ts'
import type { ReadLocks } from '../locks/stored.ts'
import type { Prepared } from '../prepare/ahead.ts'
import type { Leave } from '../restore/run.ts'

/** What all parts of a restore through one member need. */
export interface Forming {
  session: Session
  options: ChangeOptions
  running: Running & Required<Pick<Running, 'intent'>>
  /** Its host has the first member. */
  source: HostFile
  readLocks: ReadLocks
  leave: Leave
  prepared: Prepared | undefined
}

/**
 * Runs stages as if the inventory had only these nodes. The timers of features are left out until the cluster is
 * complete, as they would slow it down.
 */
export async function runAmong(
  forming: Forming,
  names: readonly NodeName[],
  stages: readonly EtcdStage[],
  change: Running = {},
): Promise<ObservedState> {
  const isNeeded = ({ inputs }: EtcdStep): boolean => inputs?.files === undefined
  const needed = stages.map((stage) => ({ ...stage, steps: stage.steps.filter(isNeeded) }))
  const running: Running = { ...forming.running, scope: ownChange, isCertain: true, ...change }
  return (await runStages(among(forming, names), needed, forming.options, running)).observed
}

/** The session with only these nodes. Their starts get more time, because a member reads its whole database. */
export function among({ session, source }: Forming, names: readonly NodeName[]): Session {
  const nodes = session.cluster.nodes
    .filter(({ name }) => names.includes(name))
    .map((node) => ({
      ...node,
      timeouts: { ...node.timeouts, startMs: node.timeouts.startMs + timeForSize(source.sizeBytes) },
    }))
  const connections = new Map([...session.connections].filter(([name]) => names.includes(name)))
  return { ...session, cluster: { ...session.cluster, nodes }, connections }
}
