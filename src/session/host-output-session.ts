import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { attempts } from '#host/attempts.ts'
import type { Connection } from '#host/host.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { StoredState } from '#state/state.ts'
import type { AskPerson } from '#ui/ask.ts'
import { openRenderer } from '#ui/renderer.ts'
import { connectToAll, connectToMembers, type Connecting } from './connect.ts'
import { withDialog, type Dialog } from './dialog.ts'
import { withFetched, type OpenedCluster } from './open.ts'
import type { CommonOptions } from './options.ts'
import { toExitCode } from './print-error.ts'
import { secretReader } from './secrets.ts'
import { notesAsWarnings } from './sharing.ts'

/**
 * The session of a command such as `exec` or `logs`, which prints the output of the hosts. Of its own, it prints only
 * errors and warnings.
 */
export interface HostOutputSession {
  cluster: Cluster
  state: StoredState
  connections: Map<string, Connection>
  signal: AbortSignal
  /** Connects to a host again without questions. Skips logins that have failed before. */
  reconnect(name: NodeName): Promise<Connection>
  write(stream: 'stdout' | 'stderr', text: string): Promise<void> | undefined
}

interface HostOutput {
  command: string
  /** Changes settings of the inventory for this command, before it connects. */
  adapt?: (cluster: Cluster) => Cluster
}

export interface HostOutputOptions extends CommonOptions {
  on?: string
}

/** The exit code that shells report after SIGPIPE: 128 + 13. */
const brokenPipe = 141

/** Connects to the hosts and runs a command that streams its output. Returns the exit code, and prints any error. */
export function withHostOutput(
  about: HostOutput,
  options: HostOutputOptions,
  work: (hosts: HostOutputSession) => Promise<number>,
): Promise<number> {
  const run = async (dialog: Dialog): Promise<number> => {
    const { signal } = dialog
    let isStdoutOpen = true
    const onError = (): void => {
      isStdoutOpen = false
      dialog.interrupt(
        new DeployError({ message: 'the reader of stdout has closed it', exitCode: exitCode.interrupted }),
      )
    }
    process.stdout.on('error', onError)
    try {
      const code = await connectAndRun(about, options, dialog, work)
      if (signal.aborted) return isStdoutOpen ? exitCode.interrupted : brokenPipe
      return code
    } catch (error) {
      if (!isStdoutOpen) return brokenPipe
      throw signal.aborted ? signal.reason : error
    } finally {
      process.stdout.off('error', onError)
    }
  }
  return toExitCode(options, () => withDialog(options, run))
}

async function connectAndRun(
  { command, adapt = (cluster) => cluster }: HostOutput,
  options: HostOutputOptions,
  dialog: Dialog,
  work: (hosts: HostOutputSession) => Promise<number>,
): Promise<number> {
  const { signal } = dialog
  const ask = unlessQuiet(dialog.ask)
  const reveal = secretReader(ask)
  const inventoryCluster = await loadInventory(options.inventory)
  const emit = notesAsWarnings(await eventPrinter(options))
  const context = { command, options, emit, ask, reveal, attempts: attempts() }
  const sessionOf = ({ cluster, state, connections, on: selectedNodes }: OpenedCluster): HostOutputSession => ({
    cluster: { ...cluster, nodes: cluster.nodes.filter(({ name }) => selectedNodes?.has(name) ?? true) },
    state,
    connections,
    signal,
    write: outputWriter(),
    async reconnect(name) {
      const nodes = cluster.nodes.filter((node) => node.name === name)
      const machines = (cluster.deliveries ?? []).map(({ machine }) => machine).filter((each) => each.name === name)
      // The command is printing by now, so it must ask no more questions.
      ask.isQuiet = true
      const reconnected = await whileConnecting(signal, (connectSignal) => {
        const connecting = { ...context, isAttended: false, signal: connectSignal }
        return nodes.length > 0
          ? connectToMembers({ ...cluster, nodes }, undefined, connecting)
          : connectToAll({ ...cluster, nodes: machines }, undefined, connecting)
      })
      return reconnected.get(name) ?? { kind: 'unreachable', error: new Error(`${name} is not in the inventory`) }
    },
  })
  return whileConnecting(signal, (connectSignal, onConnected) => {
    const begin = (opened: OpenedCluster): Promise<number> => {
      onConnected()
      return work(sessionOf(opened))
    }
    return withFetched(inventoryCluster, { ...context, signal: connectSignal }, begin, {
      adapt: async ({ cluster }) => adapt(cluster),
      on: options.on,
      reachesOnlyNamed: true,
    })
  })
}

/**
 * Runs `work` with a signal that follows `signal` only until `work` calls `end`, once it has connected. So Ctrl-C
 * aborts connection attempts, but closes no open connections, which are still needed to stop the commands on the hosts.
 */
async function whileConnecting<T>(
  signal: AbortSignal,
  work: (signal: AbortSignal, end: () => void) => Promise<T>,
): Promise<T> {
  const attempt = new AbortController()
  const abort = (): void => attempt.abort(signal.reason)
  signal.addEventListener('abort', abort)
  if (signal.aborted) abort()
  const end = (): void => signal.removeEventListener('abort', abort)
  return work(attempt.signal, end).finally(end)
}

/** Prints warnings. With `--verbose` it also prints commands, unless `--json` would mix them with the result. */
async function eventPrinter({ json, verbose }: CommonOptions): Promise<Emit> {
  const { emit } = await openRenderer(json === true ? 'json' : 'plain', verbose)
  return (event) => {
    if (json !== true || event.type !== 'command') emit(event)
  }
}

/** Returns a function that writes to stdout or stderr. If the stream is full, it returns a promise to wait for. */
export function outputWriter(): HostOutputSession['write'] {
  const pendingDrains = new Map<string, Promise<void>>()
  return (name, text) => {
    const stream = process[name]
    // A closed pipe never drains.
    if (stream.write(text) || stream.errored !== null) return undefined
    const drained =
      pendingDrains.get(name) ??
      new Promise<void>((resolve) => {
        const resume = (): void => {
          stream.off('drain', resume).off('error', resume)
          pendingDrains.delete(name)
          resolve()
        }
        stream.on('drain', resume).on('error', resume)
      })
    pendingDrains.set(name, drained)
    return drained
  }
}

/** Rejects questions while `isQuiet` is set, as they would interrupt the output. */
function unlessQuiet(ask: AskPerson): Connecting['ask'] & { isQuiet: boolean } {
  const refused = (question: string): DeployError =>
    refusedError({
      message: 'input is needed, but this command asks no questions while it prints',
      tried: `ask: ${question}`,
      next: `answer the question in another command: ${suggest`status`}`,
    })
  const asking: Connecting['ask'] & { isQuiet: boolean } = {
    isQuiet: false,
    async confirm(question, flag) {
      if (asking.isQuiet) throw refused(question)
      return ask.confirm(question, flag)
    },
    async secret(label, instead) {
      if (asking.isQuiet) throw refused(label)
      return ask.secret(label, instead)
    },
  }
  return asking
}
