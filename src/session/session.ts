import { randomBytes } from 'node:crypto'
import { basename } from 'node:path'

import { DeployErrors, type ExitCode } from '#base/errors.ts'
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
import type { StoredState } from '#state/state.ts'
import type { AskPerson } from '#ui/ask.ts'
import { exitCodeOf } from '#ui/errors.ts'
import type { WatchedStep } from './clients/before.ts'
import { closeAll, reconnecting, wrongKeys } from './connect.ts'
import { openDialog } from './dialog.ts'
import { features, type RunRecorder } from './feature.ts'
import { explainUnfinished } from './live-run.ts'
import { openCluster, type Opened, type Reaching } from './open.ts'
import type { ChangeOptions } from './options.ts'
import { openRunOutput, type OutputOptions } from './run-output.ts'
import { fetchSharedState, withSharedState, type Sharing } from './sharing.ts'

/** The inventory, connections and output of a running command. */
export interface Session {
  cluster: Cluster
  state: StoredState
  /** Present if the inventory has `state`. */
  sharing?: Sharing
  /** Present if the run has begun before the check for a newer shared state. It must wait for that to write `pki/` before its first probe. */
  untilStateIsChecked?: () => Promise<void>
  connections: ReadonlyMap<string, Connection>
  emit: Emit
  ask: AskPerson
  answered: Answered
  signal: AbortSignal
  fence: Fence
  keptLocks?: KeptLocks
  on: ReadonlySet<string> | undefined
  reveal: RevealSecret
  /** Prints the result of the command on stdout, after all events. */
  answer(text: string): void
  /** Hosts that were changed, for the summary. */
  changed: Set<string>
  restarted: Set<string>
  /** The steps that can cut clients off. The command ends with a check that their clients are back. */
  watched: WatchedStep[]
}

/** What the user has answered or was shown in this run, so that no question or warning is repeated. */
export interface Answered {
  /** Files that a newer etcd-deploy has written may be replaced. */
  allowsOlderFiles?: true
  /** Whether a replaced password may be set again, by user. */
  allowsOldPassword?: ReadonlyMap<string, boolean>
  /** The changes of users that a restore has announced. */
  announcedUsers?: string
}

/** Replaces the connection of the session to one host, as after its reboot. */
export type Reconnect = (name: NodeName) => Promise<void>

export interface EventSessionOptions extends Reaching, OutputOptions {
  /** Treats every question as if there were no terminal. */
  isUnattended?: true
  /** Hosts that the user has told the command to ignore, so that their keys do not matter. */
  without?: ReadonlySet<NodeName>
}

/** Connects to the hosts, reports the command's events, and ends with a summary. It never throws. */
export async function withSession(
  { isUnattended, without, ...about }: EventSessionOptions,
  options: ChangeOptions,
  work: (session: Session, reconnect: Reconnect, connected: Promise<void>) => Promise<ExitCode>,
): Promise<ExitCode> {
  const { command } = about
  let recorder: RunRecorder | undefined
  const output = await openRunOutput(about, options, (event) => recorder?.emit(event))
  const { emit, answer, progress } = output
  const keptLocks = new KeptLocks(emit)
  // A question may stay open for hours, and must not block a colleague's repair or a nightly job.
  const aside = <T>(question: () => Promise<T>): Promise<T> => keptLocks.release().then(() => output.aside(question))
  const { reveal, signal, stopListening, ...dialog } = openDialog(options, { aside, isUnattended })
  const confirm = async (question: string, flag: string, withdrawn?: AbortSignal): Promise<boolean> => {
    const isConfirmed = await dialog.ask.confirm(question, flag, withdrawn)
    if (isConfirmed) recorder?.onConsent(flag)
    return isConfirmed
  }
  const ask = { ...dialog.ask, confirm }
  const watched: WatchedStep[] = []
  let connections = new Map<string, Connection>()
  let code: ExitCode
  let failure: { error: unknown } | undefined
  const { kind, warnsOfInventory, stopsAtWrongKey = kind === 'changes' } = commandTraits(command)
  const beforeConnecting = (cluster: Cluster): void => output.begin(cluster, warnsOfInventory ? cluster.warnings : [])
  const onConnections = (open: Map<string, Connection>): void => void (connections = open)
  const run = async ({ cluster, state, on, connecting, connected }: Opened): Promise<ExitCode> => {
    const needed = [...connections].filter(([name]) => on?.has(name) !== false && without?.has(name) !== true)
    const refusal = stopsAtWrongKey ? wrongKeys(new Map(needed)) : undefined
    if (refusal !== undefined) {
      // A newer state may say that the member has left this address, which another machine has now.
      await fetchSharedState({ ...connecting, cluster, state, connections }, command)
      throw refusal
    }
    const holder = `${administratorAtHost()}, etcd-deploy ${command}, since ${new Date().toISOString()}`
    const token = randomBytes(16).toString('hex')
    const recording = kind === 'reads' ? undefined : features().find((each) => 'recordRun' in each)
    recorder = await recording?.recordRun?.({ cluster, connections, command, id: token })
    const fence = { dir: layoutOf(cluster).lockDir, folders: installFolders(cluster), token, holder, log: recorder }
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
      keptLocks,
      on,
      answer,
      watched,
      ...progress,
    }
    const reconnect = reconnecting(cluster, connections, connecting)
    return withSharedState(session, { command, options }, (shared) => work(shared, reconnect, connected)).catch(
      async (error: unknown) => {
        throw await explainUnfinished(session, error)
      },
    )
  }
  try {
    const connecting = { command, options, emit, ask, reveal, signal }
    const opening = { ...about, on: options.on, beforeConnecting, onConnections }
    code = await openCluster(await loadInventory(options.inventory), connecting, opening, run)
    if (watched.length > 0) code = await (await import('./clients/at-end.ts')).reportClientsAfter(code, watched)
  } catch (error) {
    failure = { error: signal.aborted ? signal.reason : await withLines(error) }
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
async function withLines(error: unknown): Promise<unknown> {
  const found = (error instanceof DeployErrors ? error.problems : [error]).filter(
    (each) => each instanceof InventoryMistake,
  )
  const [first] = found
  if (first === undefined) return error
  const { file } = first.place
  const [{ linesOf }, source] = await Promise.all([
    import('#inventory/source/line-of.ts'),
    readSource(file).catch(() => ''),
  ])
  const lineOf = linesOf(source)
  for (const { place, next } of found) {
    const { path, correction = 0 } = place
    const line = lineOf(path)
    if (line !== undefined) next[correction] = `${basename(file)}:${line}: ${next[correction]}`
  }
  return error
}
