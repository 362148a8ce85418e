import { shellFile } from '#base/shell-file.ts'
import { findLog } from '#features/exec/api.ts'
import { maxQuestionsPerSecond, possibleAsker } from '#observe/network/start-questions.ts'
import { eventSchema, type Gap, type HostRecord, type LogEvent } from '../recording.ts'
import { eventsInLine, rareMessages } from './log-lines.ts'
import { withoutNames } from './prefix.ts'
import { readLines, type RecordingSource } from './source.ts'
import { eventsInEntry, systemMessages } from './system-lines.ts'

export interface LogRequest {
  sinceMs: number
  untilMs: number
  /** By how much the clock of the host is ahead. */
  offsetMs: number
  /** The nodes, by the IDs of their members. */
  names: ReadonlyMap<string, string>
  /** The addresses from which members can connect. */
  hostAddresses?: ReadonlySet<string>
}

type ReadLog = Pick<HostRecord, 'events' | 'gaps' | 'logLines' | 'completeFromMs' | 'hasVolatileJournal'>

/** The limits of lines: for the newest ones, for the older ones that `sample` reads, and for the log of the system. */
const maxLines = { newest: 10_000, sampled: 4000, system: 4000 }
/** The log is read from this long before the period, because a restart in that time explains its first lines. */
const leadMs = 60_000

/**
 * The sections of the output of log.sh, each after a line `#NAME`:
 * - `log`: the newest lines
 * - `warnings`: the lines with that priority in the journal
 * - `older`: one line from before the period, if there is any
 * - `exits`: systemd's lines about the unit
 * - `system`: jobs, boots and the kernel
 * - `slices`: evenly spread parts of the log before the newest lines
 * - `rare`: the lines before the newest ones that match `rareMessages`
 */
type Section = 'warnings' | 'log' | 'older' | 'exits' | 'system' | 'slices' | 'rare'

/**
 * Reads the log of one host for a period, with the script log.sh, and turns its lines into events. Call `readNewest`
 * first. If the newest lines do not cover the period (`isCut`), `sample` can add some of the older ones. `result` then
 * returns the events, and the gaps: the parts of the log that could not be read.
 */
export class LogReader {
  readonly #source: RecordingSource
  readonly #request: LogRequest
  /** Similar lines of one second share one event. See `#merge` for the key. */
  readonly #events = new Map<string, LogEvent>()
  /** The number of lines in each section of the script's output. */
  readonly #counts = { warnings: 0, log: 0, older: 0, exits: 0, system: 0, slices: 0, rare: 0 }
  /** The sections whose command has timed out or failed. */
  readonly #unfinished = new Set<Section>()
  /** The rare lines that are already parsed. Several sections of the script's output can have the same line. */
  readonly #seenRare = new Set<string>()
  /** The lines to which the journal gives the priority of a warning. */
  readonly #warnings = new Set<string>()
  /** The events that may be the question of a starting member. Those that are rare within their second are dropped. */
  readonly #possibleQuestions = new Set<LogEvent>()
  #section: Section = 'log'
  /** The time of the oldest line in the section `log`. */
  #oldestMs = Infinity
  #hasVolatileJournal = false

  constructor(source: RecordingSource, request: LogRequest) {
    this.#source = source
    this.#request = request
  }

  readNewest(): Promise<void> {
    return this.#read('newest', systemMatches)
  }

  /** Whether a limit of lines or time has ended the reading before it reached the start of the period. */
  get isCut(): boolean {
    return this.#isPartial('log', maxLines.newest) && this.#oldestMs > this.#request.sinceMs
  }

  /** Reads the sections `slices` and `rare`, within a time limit. */
  sample(limitS: number): Promise<void> {
    return this.#read('sampled', [rareMessages, String(limitS)])
  }

  result(): ReadLog {
    const { sinceMs, untilMs } = this.#request
    const { log, older, slices, rare } = this.#counts
    const gaps: Gap[] = []
    if (this.isCut) gaps.push(log + slices === 0 ? 'log' : 'log-sampled')
    // The log has no line from before the period, so its start may be lost.
    else if (older === 0 && this.#oldestMs > sinceMs) gaps.push(this.#oldestMs === Infinity ? 'log' : 'log-begins-late')
    const completeFromMs = gaps.length > 0 ? Math.min(untilMs, this.#oldestMs) : sinceMs
    if (this.#isPartial('rare', maxLines.sampled)) gaps.push('log-searched-partly')
    if (this.#isPartial('system', maxLines.system)) gaps.push('system-log')
    const events = publishable(
      [...this.#events.values()].filter(
        (event) => event.count > maxQuestionsPerSecond || !this.#possibleQuestions.has(event),
      ),
    )
    return { events, gaps, logLines: log + slices + rare, completeFromMs, hasVolatileJournal: this.#hasVolatileJournal }
  }

  #isPartial(section: Section, limit: number): boolean {
    return this.#unfinished.has(section) || this.#counts[section] >= limit
  }

  #read(part: 'newest' | 'sampled', extraArgs: string[]): Promise<void> {
    const { sinceMs, untilMs, offsetMs } = this.#request
    const { unit, logFile } = this.#source
    const period = [sinceMs - leadMs, Math.min(untilMs, this.#oldestMs)]
    // Start no earlier than 1e9 (2001), because the script's patterns for log files match only this century.
    const seconds = period.map((ms) => String(Math.max(1e9, Math.ceil((ms + offsetMs) / 1000))))
    const args = [findLog, fileReader, unit, logFile, ...seconds, String(maxLines[part]), part, ...extraArgs]
    return readLines(this.#source, 'read the logs', { text: logScript, args }, (line) => {
      if (line === '#unfinished') this.#unfinished.add(this.#section)
      else if (line === '#volatile') this.#hasVolatileJournal = true
      else if (line[0] === '#' && Object.hasOwn(this.#counts, line.slice(1))) this.#section = line.slice(1) as Section
      else if (line !== '' && ++this.#counts[this.#section] <= maxLines.newest) this.#parse(line, this.#section)
    })
  }

  #parse(line: string, section: Section): void {
    // Only the existence of an older line matters, and the caller has counted it.
    if (section === 'older') return
    if (section === 'warnings') return void this.#warnings.add(line)
    if (rareLine.test(line)) {
      if (this.#seenRare.has(line)) return
      this.#seenRare.add(line)
    }
    const events =
      section === 'system'
        ? eventsInEntry(line, this.#source.unit)
        : eventsInLine(line.slice(0, 1500), this.#warnings.has(line))
    for (const event of events) {
      event.atMs -= this.#request.offsetMs
      if (section === 'log') this.#oldestMs = Math.min(this.#oldestMs, event.atMs)
      // The last slice may overlap the newest lines, which are counted already.
      if (section === 'slices' && event.atMs >= this.#oldestMs) continue
      const merged = this.#merge(event)
      const isOfMember = this.#request.hostAddresses?.has(event.address ?? '') === true
      if (merged !== undefined && isOfMember && possibleAsker(line) !== undefined) this.#possibleQuestions.add(merged)
    }
  }

  /** Returns the stored event, if it is a new one. */
  #merge(event: LogEvent): LogEvent | undefined {
    const { sinceMs, untilMs, names } = this.#request
    const { atMs, kind, peer, operation, prefix, client, address, name, message, error } = event
    if (atMs < sinceMs - leadMs || atMs > untilMs) return undefined
    const key = [Math.floor(atMs / 1000), kind, peer, operation, prefix, client, address, name, message, error].join()
    const known = this.#events.get(key)
    // A substring keeps the host's whole output in memory. The clone releases it.
    if (known === undefined)
      return this.#events.getOrInsert(key, structuredClone({ ...event, peer: names.get(peer ?? '') }))
    known.count++
    // The merged event keeps the time of its slowest line, or of the earliest among equally slow ones.
    if (((event.tookMs ?? 0) - (known.tookMs ?? 0) || known.atMs - atMs) > 0) known.atMs = atMs
    for (const figure of ['tookMs', 'number', 'keys', 'bytes', 'cpuMs'] as const)
      if (event[figure] !== undefined) known[figure] = Math.max(known[figure] ?? 0, event[figure])
    return undefined
  }
}

const rareLine = new RegExp(rareMessages)
const logScript = shellFile(import.meta.url, './log.sh')
const fileReader = shellFile(import.meta.url, './log-files.sh')

/** Matches for journalctl, in which `+` means "or": these messages from root, or any line of cron. */
const systemMatches = [
  '_UID=0',
  ...[...systemMessages.keys()].map((id) => `MESSAGE_ID=${id}`),
  '+',
  'SYSLOG_IDENTIFIER=CRON',
  'SYSLOG_IDENTIFIER=CROND',
]

/**
 * Prepares the events for a recording, the file of `diagnose` that users may publish. Drops invalid events, hides
 * private names in key prefixes, and keeps only as many of the newest as the schema allows.
 */
function publishable(events: readonly LogEvent[]): LogEvent[] {
  const valid = events.flatMap((event) => eventSchema.safeParse(event).data ?? [])
  const shown = withoutNames(valid.map(({ prefix = '', count }) => ({ prefix, weight: count })))
  for (const event of valid) event.prefix &&= shown(event.prefix)
  return valid.toSorted((a, b) => a.atMs - b.atMs).slice(-50_000)
}
