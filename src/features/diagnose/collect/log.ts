import { shellFile } from '#base/shell-file.ts'
import { readLog } from '#features/exec/api.ts'
import { eventSchema, type Gap, type HostRecord, type LogEvent } from '../recording.ts'
import { eventsInLine, rareMessages } from './log-lines.ts'
import { withoutNames } from './prefix.ts'
import { readLines, type Source } from './source.ts'
import { eventsInEntry, systemMessages } from './system-lines.ts'

export interface LogRequest {
  sinceMs: number
  untilMs: number
  /** By how much the clock of the host is ahead. */
  offsetMs: number
  /** The nodes, by the IDs of their members. */
  names: ReadonlyMap<string, string>
}

export type ReadLog = Pick<HostRecord, 'events' | 'gaps' | 'logLines' | 'completeFromMs'>

const mostLines = { newest: 10_000, sampled: 4000, system: 4000 }
/** A restart just before the period explains its first lines. */
const leadMs = 60_000

/** Reads the newest lines. Of a longer log, it then reads evenly spread parts, and searches for the rare lines. */
export async function readLogs(source: Source, request: LogRequest): Promise<ReadLog> {
  const { sinceMs, untilMs, offsetMs } = request
  const events = new MergedEvents(request)
  const counts = { log: 0, older: 0, system: 0, slices: 0, rare: 0 }
  const unfinished = new Set<string>()
  const rare = new RegExp(rareMessages)
  const seenRare = new Set<string>()
  let section: keyof typeof counts = 'log'
  let oldestMs = Infinity
  const onLine = (line: string): void => {
    if (line === '#unfinished') unfinished.add(section)
    else if (line.startsWith('#') && Object.hasOwn(counts, line.slice(1))) section = line.slice(1) as typeof section
    else if (line !== '' && ++counts[section] <= mostLines.newest && section !== 'older') add(line)
  }
  const add = (line: string): void => {
    if (section === 'system') return eventsInEntry(line, source.unit).forEach(events.add)
    if (section === 'slices' && rare.test(line)) seenRare.add(line)
    if (section === 'rare' && seenRare.has(line)) return
    for (const event of eventsInLine(line.slice(0, 1500))) {
      if (section === 'log') oldestMs = Math.min(oldestMs, event.atMs - offsetMs)
      if (section === 'log' || event.atMs - offsetMs < oldestMs) events.add(event)
    }
  }
  const read = (part: 'newest' | 'sampled', toMs: number, more: string[]): Promise<void> => {
    const seconds = [sinceMs - leadMs, toMs].map((ms) => String(Math.max(1, Math.ceil((ms + offsetMs) / 1000))))
    const args = [readLog, source.unit, source.logFile, ...seconds, String(mostLines[part]), part, ...more]
    return readLines(source, 'read the logs', { text, args }, onLine)
  }

  await read('newest', untilMs, systemMatches)
  const gaps: Gap[] = []
  const isCut = (counts.log >= mostLines.newest || unfinished.has('log')) && oldestMs > sinceMs
  if (isCut) {
    await read('sampled', Math.min(untilMs, oldestMs), [rareMessages])
    gaps.push(oldestMs > untilMs && counts.slices === 0 ? 'log' : 'log-sampled')
    if (unfinished.has('rare') || counts.rare >= mostLines.sampled) gaps.push('log-searched-partly')
  } else if (counts.older === 0 && oldestMs > sinceMs) gaps.push(oldestMs === Infinity ? 'log' : 'log-begins-late')
  const completeFromMs = gaps.length > 0 ? Math.min(untilMs, oldestMs) : sinceMs
  if (unfinished.has('system') || counts.system >= mostLines.system) gaps.push('system-log')
  return { events: events.all(), gaps, logLines: counts.log + counts.slices + counts.rare, completeFromMs }
}

const text = shellFile(import.meta.url, './log.sh')

const systemMatches = [
  '_UID=0',
  ...[...systemMessages.keys()].map((id) => `MESSAGE_ID=${id}`),
  '+',
  'SYSLOG_IDENTIFIER=CRON',
  'SYSLOG_IDENTIFIER=CROND',
]

class MergedEvents {
  readonly #events = new Map<string, LogEvent>()
  readonly #request: LogRequest

  constructor(request: LogRequest) {
    this.#request = request
  }

  add = (event: LogEvent): void => {
    const { sinceMs, untilMs, offsetMs, names } = this.#request
    const atMs = event.atMs - offsetMs
    if (atMs < sinceMs - leadMs || atMs > untilMs) return
    const { kind, peer, operation, prefix, client, address, name } = event
    const key = [Math.floor(atMs / 1000), kind, peer, operation, prefix, client, address, name].join()
    const known = this.#events.get(key)
    // The clone lets go of the output of the host, which each part of a string keeps in memory.
    if (known === undefined)
      return void this.#events.set(key, structuredClone({ ...event, atMs, peer: names.get(peer ?? '') }))
    known.count++
    if (((event.tookMs ?? 0) - (known.tookMs ?? 0) || known.atMs - atMs) > 0) known.atMs = atMs
    for (const figure of ['tookMs', 'number', 'keys', 'bytes', 'cpuMs'] as const)
      if (event[figure] !== undefined) known[figure] = Math.max(known[figure] ?? 0, event[figure])
  }

  all(): LogEvent[] {
    const valid = [...this.#events.values()].flatMap((event) => eventSchema.safeParse(event).data ?? [])
    const shown = withoutNames(valid.map(({ prefix = '', count }) => ({ prefix, weight: count })))
    for (const event of valid) event.prefix &&= shown(event.prefix)
    return valid.toSorted((a, b) => a.atMs - b.atMs).slice(-50_000)
  }
}
