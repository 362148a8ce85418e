import { timeForSize } from '#base/time-for-size.ts'
import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import type { NodeName } from '#inventory/model.ts'
import type { HostFile } from '#observe/data/host-file.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { runStages, type RunStagesOptions } from '#session/stages/run-stages.ts'
import { singleChange } from '#session/stages/scope.ts'
import type { ReadLocks } from '../locks/stored.ts'
import type { Prepared } from '../prepare/ahead.ts'

/** The context of a restore that starts one member with the data, and then lets the others join it. */
export interface Forming {
  session: Session
  options: ChangeOptions
  /** The options for each run of stages, with the operation record. */
  running: RunStagesOptions & Required<Pick<RunStagesOptions, 'locatedRecord'>>
  /** The file to restore. Its host gets the first member. */
  source: HostFile
  /** Reads the clients' locks (keys with a short lease) in a database. */
  readLocks: ReadLocks
  /** The data that was built while the old cluster still ran. */
  prepared: Prepared | undefined
}

/**
 * Runs stages as if the inventory had only these nodes. Steps that install the files of features, such as backup
 * timers, are left out until the cluster is complete, as their jobs would slow it down.
 */
export async function runAmong(
  forming: Forming,
  names: readonly NodeName[],
  stages: readonly EtcdStage[],
  change: RunStagesOptions = {},
): Promise<ObservedState> {
  const isNeeded = ({ inputs }: EtcdStep): boolean => inputs?.files === undefined
  const needed = stages.map((stage) => ({ ...stage, steps: stage.steps.filter(isNeeded) }))
  // `singleChange` limits the checks and writes to those for an existing cluster. `locksAtOnce` says that there is always
  // something to change, so the hosts are locked without being read first.
  const running: RunStagesOptions = { ...forming.running, scope: singleChange, locksAtOnce: true, ...change }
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
