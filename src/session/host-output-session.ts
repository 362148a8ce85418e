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
import { withFetched, type Opened } from './open.ts'
import type { CommonOptions } from './options.ts'
import { toExitCode } from './print-error.ts'
import { secretReader } from './secrets.ts'
import { notesAsWarnings } from './sharing.ts'

/** A running command that prints the output of the hosts, and besides that only errors and warnings. */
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

export function withHostOutput(
  about: HostOutput,
  options: HostOutputOptions,
  work: (hosts: HostOutputSession) => Promise<number>,
): Promise<number> {
  const run = async (dialog: Dialog): Promise<number> => {
    const { signal } = dialog
    let isRead = true
    const onError = (): void => {
      isRead = false
      dialog.interrupt(
        new DeployError({ message: 'the reader of stdout has closed it', exitCode: exitCode.interrupted }),
      )
    }
    process.stdout.on('error', onError)
    try {
      const code = await connectAndRun(about, options, dialog, work)
      if (signal.aborted) return isRead ? exitCode.interrupted : brokenPipe
      return code
    } catch (error) {
      if (!isRead) return brokenPipe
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
  const written = await loadInventory(options.inventory)
  const emit = notesAsWarnings(await eventPrinter(options))
  const context = { command, options, emit, ask, reveal, attempts: attempts() }
  const sessionOf = ({ cluster, state, connections, on }: Opened): HostOutputSession => ({
    cluster: { ...cluster, nodes: cluster.nodes.filter(({ name }) => on?.has(name) ?? true) },
    state,
    connections,
    signal,
    write: outputWriter(),
    async reconnect(name) {
      const nodes = cluster.nodes.filter((node) => node.name === name)
      const machines = (cluster.deliveries ?? []).map(({ machine }) => machine).filter((each) => each.name === name)
      ask.isQuiet = true
      const found = await whileConnecting(signal, (attempt) => {
        const how = { ...context, isAttended: false, signal: attempt }
        return nodes.length > 0
          ? connectToMembers({ ...cluster, nodes }, undefined, how)
          : connectToAll({ ...cluster, nodes: machines }, undefined, how)
      })
      return found.get(name) ?? { kind: 'unreachable', error: new Error(`${name} is not in the inventory`) }
    },
  })
  return whileConnecting(signal, (attempt, endAttempt) => {
    const begin = (opened: Opened): Promise<number> => {
      endAttempt()
      return work(sessionOf(opened))
    }
    return withFetched(written, { ...context, signal: attempt }, begin, {
      adapt: async ({ cluster }) => adapt(cluster),
      on: options.on,
      reachesOnlyNamed: true,
    })
  })
}

/** The signal aborts only connection attempts. Open connections are still needed to stop the commands on the hosts. */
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

export function outputWriter(): HostOutputSession['write'] {
  const full = new Map<string, Promise<void>>()
  return (name, text) => {
    const stream = process[name]
    // A closed pipe never drains.
    if (stream.write(text) || stream.errored !== null) return undefined
    const drained =
      full.get(name) ??
      new Promise<void>((resolve) => {
        const resume = (): void => {
          stream.off('drain', resume).off('error', resume)
          full.delete(name)
          resolve()
        }
        stream.on('drain', resume).on('error', resume)
      })
    full.set(name, drained)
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
