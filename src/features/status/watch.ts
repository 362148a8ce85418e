import { setTimeout as sleep } from 'node:timers/promises'

import { durationMs } from '#base/duration.ts'
import { exitCode, usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { withHostOutput, type HostOutputSession } from '#session/host-output-session.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { colorsOf } from '#ui/colors.ts'
import { jsonText } from '#ui/json.ts'
import { openScreen } from '#ui/screen.ts'
import { secondsText } from '#ui/units.ts'
import { statusOf } from './evaluate.ts'
import type { ClusterStatus } from './model.ts'
import { readStatus } from './read.ts'
import { keepConnections } from './reconnect.ts'
import { loadSections, readMachines, type SectionReadings } from './sections.ts'
import { statusText } from './text/status-text.ts'

export interface WatchOptions extends CommonOptions {
  watch?: string | true
}

/** Refreshes the status over the same connections. Without a terminal, it prints the status only if it has changed. */
export async function watchStatus(options: WatchOptions): Promise<number> {
  const everyMs = interval(options.watch)
  const watch = async (session: HostOutputSession): Promise<number> => {
    const { cluster, state, connections, signal: interrupted, reconnect, write } = session
    const over = new AbortController()
    const signal = AbortSignal.any([interrupted, over.signal])
    const show = await openView(options, everyMs, write)
    const kept = keepConnections({ connections, reconnect, signal })
    const sections = await loadSections()
    const machines = watchMachines(session, signal)
    try {
      while (!signal.aborted) {
        const begunMs = performance.now()
        const context = { cluster, state, connections: kept.now(), emit: () => {}, signal }
        const reading = await readStatus(context, () => machines(context.connections))
        for (const [name, observed] of reading.observed.hosts)
          kept.report(name, observed.kind === 'unreachable' ? observed.error : undefined)
        await show.status(statusOf(reading, sections))
        await sleep(Math.max(0, everyMs - (performance.now() - begunMs)), undefined, { signal })
      }
    } catch (error) {
      if (!signal.aborted) throw error
    } finally {
      over.abort()
      show.close()
    }
    return exitCode.interrupted
  }
  return withHostOutput({ command: 'status', adapt: withShortTimeouts }, options, watch)
}

/** Each reading needs a login to every machine, so it is repeated only once a minute, and in the background. */
function watchMachines({ cluster, state, reconnect }: HostOutputSession, signal: AbortSignal) {
  let last: Promise<SectionReadings> | undefined
  let dueMs = 0
  const connect = async (machines: { name: string }[]) =>
    new Map(await Promise.all(machines.map(async ({ name }) => [name, await reconnect(name)] as const)))
  return (connections: Session['connections']): Promise<SectionReadings> => {
    if (last !== undefined && performance.now() < dueMs) return last
    dueMs = performance.now() + 60_000
    const next = readMachines({ cluster, state, connections, connect, signal, emit: () => {} })
    void next.then(() => (last = next)).catch(() => {})
    return (last ??= next)
  }
}

/** Limits all timeouts, so that a hanging host does not delay the status of the others. */
function withShortTimeouts(cluster: Cluster): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const timeouts = { ...node.timeouts, commandMs: Math.min(longestMs, node.timeouts.commandMs) }
    return { ...node, timeouts }
  })
  return { ...cluster, nodes }
}

const longestMs = 8000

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
  const colors = await colorsOf('stdout')
  const sections = await loadSections()
  const text = (status: ClusterStatus): string =>
    statusText(status, { colors, columns: stdout.columns ?? 100 }, sections)
  if (json !== true && verbose !== true && stdout.isTTY && env['TERM'] !== 'dumb') {
    const screen = openScreen(stdout)
    return {
      status(status) {
        const about = `${new Date(status.time).toLocaleTimeString('en-GB')}, every ${secondsText(everyMs)}; Ctrl-C stops`
        screen.show(`${colors.dim(about)}\n\n${text(status)}`)
        return undefined
      },
      close: screen.close,
    }
  }
  let before: ClusterStatus | undefined
  return {
    status(status) {
      if (before !== undefined && !hasChanged(before, status)) return undefined
      before = status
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
  const kept = members.map(({ db: _db, raft: _raft, upSeconds: _up, ...member }) => member)
  return JSON.stringify({ ...others, members: kept }, (key, value: unknown) => {
    if (key === 'ageSeconds') return undefined
    return typeof value === 'string' && sentences.has(key) ? value.replaceAll(/\d+/g, '#') : value
  })
}

const sentences: ReadonlySet<string> = new Set(['trouble', 'message', 'why', 'notServed', 'linksNotSeen', 'notSeen'])
