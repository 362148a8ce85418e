import { setTimeout as sleep } from 'node:timers/promises'

import { durationMs } from '#base/duration.ts'
import { exitCode, usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { withHostOutput, type HostOutputSession } from '#session/host-output-session.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { jsonText } from '#ui/json.ts'
import { openScreen } from '#ui/screen.ts'
import { secondsText } from '#ui/units.ts'
import { statusOf } from './evaluate.ts'
import type { ClusterStatus } from './model.ts'
import { readStatus } from './read.ts'
import { keepConnections } from './reconnect.ts'
import { loadSections, readMachines, type SectionReadings } from './sections.ts'
import { displayOn } from './text/status-table.ts'
import { statusText } from './text/status-text.ts'

export interface WatchOptions extends CommonOptions {
  watch?: string | true
}

/**
 * Runs `status --watch`: reads the status again and again over the same connections, until Ctrl-C. Without a terminal,
 * it prints the status only if it has changed.
 */
export async function watchStatus(options: WatchOptions): Promise<number> {
  const everyMs = interval(options.watch)
  const watch = async (session: HostOutputSession): Promise<number> => {
    const { cluster, state, connections, signal: interrupted, reconnect, write } = session
    const stopWatching = new AbortController()
    const signal = AbortSignal.any([interrupted, stopWatching.signal])
    const view = await openView(options, everyMs, write)
    const liveConnections = keepConnections({ connections, reconnect, signal })
    const sections = await loadSections()
    const readClientMachines = watchMachines(session, signal)
    try {
      while (!signal.aborted) {
        const begunMs = performance.now()
        const context = { cluster, state, connections: liveConnections.now(), emit: () => {}, signal }
        const reading = await readStatus(context, () => readClientMachines(context.connections))
        for (const [name, observed] of reading.observed.hosts)
          liveConnections.report(name, observed.kind === 'unreachable' ? observed.error : undefined)
        await view.status(statusOf(reading, sections))
        await sleep(Math.max(0, everyMs - (performance.now() - begunMs)), undefined, { signal })
      }
    } catch (error) {
      if (!signal.aborted) throw error
    } finally {
      stopWatching.abort()
      view.close()
    }
    return exitCode.interrupted
  }
  return withHostOutput({ command: 'status', adapt: withShortTimeouts }, options, watch)
}

/**
 * Returns a cached reader of the machines to which etcd-deploy delivers client certificates. A reading needs a login to
 * every machine, so it is repeated only once a minute, in the background.
 */
function watchMachines({ cluster, state, reconnect }: HostOutputSession, signal: AbortSignal) {
  let last: Promise<SectionReadings> | undefined
  let dueMs = 0
  const connect = async (machines: { name: string }[]) =>
    new Map(await Promise.all(machines.map(async ({ name }) => [name, await reconnect(name)] as const)))
  return (connections: Session['connections']): Promise<SectionReadings> => {
    if (last !== undefined && performance.now() < dueMs) return last
    dueMs = performance.now() + 60_000
    const next = readMachines({ cluster, state, connections, connect, signal, emit: () => {} })
    // Only the first call waits for its reading. Later ones return the previous result until the new one has arrived.
    void next.then(() => (last = next)).catch(() => {})
    return (last ??= next)
  }
}

/** Limits the timeout of commands, so that a hanging host does not delay the status of the others. */
function withShortTimeouts(cluster: Cluster): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const timeouts = { ...node.timeouts, commandMs: Math.min(longestCommandMs, node.timeouts.commandMs) }
    return { ...node, timeouts }
  })
  return { ...cluster, nodes }
}

const longestCommandMs = 8000

interface StatusView {
  status(status: ClusterStatus): Promise<void> | undefined
  close(): void
}

async function openView(
  { json, verbose }: WatchOptions,
  everyMs: number,
  write: (stream: 'stdout', text: string) => Promise<void> | undefined,
): Promise<StatusView> {
  const { stdout, env } = process
  const colors = await loadColorsFor('stdout')
  const sections = await loadSections()
  const text = (status: ClusterStatus): string =>
    fit(statusText(status, displayOn(stdout, colors), sections), columnsOf(stdout))
  if (json !== true && verbose !== true && stdout.isTTY && env['TERM'] !== 'dumb') {
    const screen = openScreen(stdout)
    return {
      status(status) {
        const heading = `${new Date(status.time).toLocaleTimeString('en-GB')}, every ${secondsText(everyMs)}; Ctrl-C stops`
        screen.show(`${colors.dim(heading)}\n\n${text(status)}`)
        return undefined
      },
      close: screen.close,
    }
  }
  let lastPrinted: ClusterStatus | undefined
  return {
    status(status) {
      if (lastPrinted !== undefined && !hasChanged(lastPrinted, status)) return undefined
      lastPrinted = status
      return write('stdout', json === true ? `${jsonText(status)}\n` : `${status.time}\n${text(status)}\n\n`)
    },
    close: () => {},
  }
}

/** Reads a duration. A number without a unit means seconds, as in `watch`. */
function interval(watch: string | true | undefined): number {
  if (watch === true || watch === undefined) return 2000
  const ms = durationMs(/^[\d.]+$/.test(watch) ? `${watch}s` : watch)
  if (ms !== undefined && ms >= 1000 && ms <= 3_600_000) return ms
  throw usageError(
    `--watch: ${watch} is no interval from 1s to 1h`,
    'example: --watch 5s; put the inventory before --watch, or after -i',
  )
}

/** Compares two states, without values that always change: sizes, indexes, times and the numbers in messages. */
export function hasChanged(before: ClusterStatus, after: ClusterStatus): boolean {
  return comparable(before) !== comparable(after)
}

function comparable(status: ClusterStatus): string {
  const { time: _time, revision: _revision, members, ...others } = status
  const stableMembers = members.map(({ db: _db, raft: _raft, upSeconds: _up, ...member }) => member)
  return JSON.stringify({ ...others, members: stableMembers }, (key, value: unknown) => {
    if (key === 'ageSeconds') return undefined
    return typeof value === 'string' && messageKeys.has(key) ? value.replaceAll(/\d+/g, '#') : value
  })
}

const messageKeys: ReadonlySet<string> = new Set(['trouble', 'message', 'why', 'notServed', 'linksNotSeen', 'notSeen'])
