import { randomBytes } from 'node:crypto'
import { basename } from 'node:path'

import { DeployErrors, exitCode, type ExitCode } from '#base/errors.ts'
import { administratorAtHost } from '#base/own-user.ts'
import { installFolders, layoutOf } from '#deployed/layout.ts'
import { commandTraits } from '#engine/command-traits.ts'
import type { Emit } from '#engine/events.ts'
import { KeptLocks } from '#engine/kept-locks.ts'
import type { RunContext } from '#engine/run-context.ts'
import type { Connection, Fence } from '#host/host.ts'
import { loadInventory } from '#inventory/load.ts'
import { InventoryMistake } from '#inventory/mistake.ts'
import type { Cluster, NodeName, RevealSecret } from '#inventory/model.ts'
import { readSource } from '#inventory/source/read.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import { expandZones } from '#inventory/zones.ts'
import type { ObservedState } from '#observe/state.ts'
import type { StoredState } from '#state/state.ts'
import type { AskPerson } from '#ui/ask.ts'
import { exitCodeOf } from '#ui/errors.ts'
import type { WatchedStep } from './clients/before.ts'
import { closeAll, reconnecting, wrongKeys } from './connect.ts'
import { openDialog } from './dialog.ts'
import { features } from './feature.ts'
import { explainUnfinished } from './live-run.ts'
import { openCluster, type OpenedCluster, type ConnectOverrides } from './open.ts'
import type { ChangeOptions } from './options.ts'
import { openRunOutput, type OutputOptions } from './run-output.ts'
import type { RunRecorder } from './run-recorder.ts'
import { fetchSharedState, withSharedState, type Sharing } from './sharing.ts'

/** The inventory, connections and output of a running command. `withSession` creates it, and commands pass it on. */
export interface Session {
  cluster: Cluster
  /** The controller's files about the cluster: `pki/` and the operation record. */
  state: StoredState
  /** Present if the inventory has `state`: the hosts then keep a shared copy of `pki/` and the inventory. */
  sharing?: Sharing
  /**
   * To save a round trip, a run may start before it has checked for a newer shared state; its first read of the hosts
   * then does that. Await this before a write to `pki/` that may come earlier than that read.
   */
  untilStateIsChecked?: () => Promise<void>
  connections: ReadonlyMap<string, Connection>
  emit: Emit
  ask: AskPerson
  answered: Answered
  signal: AbortSignal
  /** Identifies this run as the holder of the host locks. Each script that changes a host checks it there. */
  fence: Fence
  /** Keeps the host locks between the parts of a command that each take them. */
  keptLocks?: KeptLocks
  /** The nodes of `--on`, or undefined for all nodes. */
  on: ReadonlySet<string> | undefined
  /** Reads a secret from its source: a prompt, an environment variable or a file. */
  reveal: RevealSecret
  /** Prints the result of the command on stdout, after all events. */
  answer(text: string): void
  /** The hosts that were changed, and the members that were restarted. The summary shows both. */
  changed: Set<string>
  restarted: Set<string>
  /**
   * The steps of this command that may have disconnected clients. The command ends with a check that those clients are
   * back.
   */
  watched: WatchedStep[]
  /** Makes the exit code 4 instead of 0, for something that the command has warned of and could not finish. */
  needsAttention?(): void
  /** Writes the run into the history of commands. Absent if the command only reads. */
  recorder?: RunRecorder | undefined
  /**
   * Lets the command end by moving the leader back to `leaderZone`. The last call counts: it has the cluster as the
   * command has left it, and the reading of the hosts from then, if there is one.
   */
  wantsLeaderBack?: ((at: Pick<Session, 'cluster' | 'connections'>, observed?: ObservedState) => void) | undefined
}

/** What the user has answered or was shown in this run, so that no question or warning is repeated. */
export interface Answered {
  /** Files that a newer etcd-deploy has written may be replaced. */
  allowsOlderFiles?: true
  /** Whether a replaced password may be set again, by user. */
  allowsOldPassword?: ReadonlyMap<string, boolean>
  /** The answers to questions about changes of users and roles, by question. */
  aboutUsers?: ReadonlyMap<string, boolean>
  /** The changes of users that a restore has announced. */
  announcedUsers?: string
}

/** Replaces the connection of the session to one host, as after its reboot. */
export type Reconnect = (name: NodeName) => Promise<void>

export interface EventSessionOptions extends ConnectOverrides, OutputOptions {
  /** Treats every question as if there were no terminal. */
  isUnattended?: true
  /** Hosts or zones that the user has told the command to ignore, so that their keys do not matter. */
  without?: ReadonlySet<NodeName>
}

/**
 * The frame of a command that works on hosts: loads the inventory, connects, fetches the shared state, runs `work`, and
 * prints the summary or the error. Returns the exit code, and never throws.
 */
export async function withSession(
  { isUnattended, without, ...about }: EventSessionOptions,
  options: ChangeOptions,
  work: (session: Session, reconnect: Reconnect, connected: Promise<void>) => Promise<ExitCode>,
): Promise<ExitCode> {
  const { command } = about
  // Writes this run into the history of commands, unless it only reads.
  let recorder: RunRecorder | undefined
  const output = await openRunOutput(about, options, (event) => recorder?.emit(event))
  const { emit, answer, progress } = output
  const keptLocks = new KeptLocks(emit)
  // Release the locks before a question. It may stay open for hours, and must not block a colleague's repair or a
  // nightly job.
  const askUnlocked = <T>(question: () => Promise<T>): Promise<T> =>
    keptLocks.release().then(() => output.aside(question))
  const { reveal, signal, stopListening, ...dialog } = openDialog(options, { aside: askUnlocked, isUnattended })
  const confirm = async (question: string, flag: string): Promise<boolean> => {
    const isConfirmed = await dialog.ask.confirm(question, flag)
    if (isConfirmed) recorder?.onConsent(flag)
    return isConfirmed
  }
  const ask = { ...dialog.ask, confirm }
  const watched: WatchedStep[] = []
  let connections = new Map<string, Connection>()
  let code: ExitCode
  let isAttentionNeeded = false
  let failure: { error: unknown } | undefined
  const { kind, warnsOfInventory, stopsAtWrongKey = kind === 'changes' } = commandTraits(command)
  const beforeConnecting = (cluster: Cluster): void => output.begin(cluster, warnsOfInventory ? cluster.warnings : [])
  const onConnections = (open: Map<string, Connection>): void => void (connections = open)
  const run = async ({
    cluster,
    state,
    on: selectedNodes,
    connecting,
    connected,
  }: OpenedCluster): Promise<ExitCode> => {
    const ignored = expandZones(cluster.nodes, without ?? [])
    const neededConnections = [...connections].filter(
      ([name]) => selectedNodes?.has(name) !== false && !ignored.includes(name),
    )
    // By default, a command that changes hosts refuses if one of them has presented a wrong SSH host key.
    const refusal = stopsAtWrongKey ? wrongKeys(new Map(neededConnections)) : undefined
    if (refusal !== undefined) {
      // A newer shared state may show that the member has moved, and that another machine has this address now. In that
      // case the fetch throws, and `openCluster` starts again with the new addresses.
      await fetchSharedState({ ...connecting, cluster, state, connections }, command)
      throw refusal
    }
    const holder = `${administratorAtHost()}, etcd-deploy ${command}, since ${new Date().toISOString()}`
    const token = randomBytes(16).toString('hex')
    const historyFeature = kind === 'reads' ? undefined : features().find((each) => 'recordRun' in each)
    recorder = await historyFeature?.recordRun?.({ cluster, connections, command, id: token })
    const fence = { dir: layoutOf(cluster).lockDir, folders: installFolders(cluster), token, holder, log: recorder }
    let forLeader: Parameters<NonNullable<Session['wantsLeaderBack']>> | undefined
    // `progress` adds the sets `changed` and `restarted`, from which the summary is made.
    const session = {
      cluster,
      state,
      connections,
      emit,
      ask,
      answered: {},
      reveal,
      signal,
      fence,
      recorder,
      keptLocks,
      on: selectedNodes,
      answer,
      watched,
      needsAttention: () => void (isAttentionNeeded = true),
      wantsLeaderBack: (...last: NonNullable<typeof forLeader>) => void (forLeader = last),
      ...progress,
    }
    const reconnect = reconnecting(cluster, connections, connecting)
    const workToTheEnd = async (shared: Session): Promise<ExitCode> => {
      const result = await work(shared, reconnect, connected)
      const [at, observed] = forLeader ?? []
      if (at?.cluster.leaderZone === undefined) return result
      const { returnLeader } = await import('./leader-zone.ts')
      const atEnd = { ...shared, cluster: at.cluster, connections: at.connections }
      await returnLeader({ ...contextOf(atEnd), cluster: at.cluster }, observed)
      return result
    }
    return withSharedState(session, { command, options }, workToTheEnd).catch(async (error: unknown) => {
      throw await explainUnfinished(session, error)
    })
  }
  try {
    const connecting = { command, options, emit, ask, reveal, signal }
    const opening = { ...about, on: options.on, beforeConnecting, onConnections }
    code = await openCluster(await loadInventory(options.inventory), connecting, opening, run)
    // `differs` is the exit code 4, which also stands for anything that needs attention.
    if (isAttentionNeeded && code === exitCode.done) code = exitCode.differs
    // Some steps may have disconnected etcd's clients, so check that these are back.
    if (watched.length > 0) code = await (await import('./clients/at-end.ts')).reportClientsAfter(code, watched)
  } catch (error) {
    failure = { error: signal.aborted ? signal.reason : await withLineNumbers(error) }
    code = exitCodeOf(failure.error)
    if (watched.length > 0 && progress.changed.size > 0 && !signal.aborted)
      await (await import('./clients/at-end.ts')).reportClientsAfterFailure(error, watched)
  }
  await recorder?.end(code)
  await output.end(code, failure, connections)
  closeAll(connections)
  output.closeLog()
  stopListening()
  return code
}

/** Returns what the engine needs to work on the hosts of the session. */
export function contextOf(session: Session, { allowDowntime }: Pick<ChangeOptions, 'allowDowntime'> = {}): RunContext {
  const { cluster } = session
  const timeoutMs = commandTimeout(cluster)
  return { ...session, concurrency: cluster.concurrency, timeoutMs, allowDowntime: allowDowntime === true }
}

/** Adds line numbers to errors about the inventory. The file is parsed only after an error, as this is slow. */
async function withLineNumbers(error: unknown): Promise<unknown> {
  const mistakes = (error instanceof DeployErrors ? error.problems : [error]).filter(
    (each) => each instanceof InventoryMistake,
  )
  const [first] = mistakes
  if (first === undefined) return error
  const { file } = first.place
  const [{ linesOf }, source] = await Promise.all([
    import('#inventory/source/line-of.ts'),
    readSource(file).catch(() => ''),
  ])
  const lineOf = linesOf(source)
  for (const { place, next } of mistakes) {
    // `correction` is the index of the line of advice that says how to fix the mistake.
    const { path, correction = 0 } = place
    const line = lineOf(path)
    if (line !== undefined) next[correction] = `${basename(file)}:${line}: ${next[correction]}`
  }
  return error
}
