import { byTime } from './by-time.ts'
import type { Colors } from './colors.ts'
import { jsonLine, type JsonLine } from './json.ts'
import { lineCutter, type LineCutter } from './line-cutter.ts'
import { clean, pad, widthOf } from './text.ts'

type Stream = 'stdout' | 'stderr'

/** Prints the output of a command on several hosts line by line, each line with its host. */
export interface HostLines {
  add(host: string, stream: Stream, bytes: Uint8Array): Promise<void> | undefined
  /** Prints the last line of a host, which may have no newline. */
  end(host: string): void
}

export interface HostLinesOptions {
  hosts: readonly string[]
  form: LineForm
  /** The returned promise is pending while the stream accepts no more. */
  write: (stream: Stream, text: string) => Promise<void> | undefined
  /** The lines are from the journal, and are sorted by time. */
  isJournal?: boolean
}

/** The output format. `from` is the stream on the host, and `stream` returns the one to print to. */
export interface LineForm {
  stream: (from: Stream) => Stream
  line: (host: string, from: Stream, text: string) => string
}

export function hostLines({ hosts, form, write, isJournal = false }: HostLinesOptions): HostLines {
  const streams = ['stdout', 'stderr'] as const
  const cutters = new Map(
    hosts.map((host): [string, Record<Stream, LineCutter>] => [host, { stdout: lineCutter(), stderr: lineCutter() }]),
  )
  const timeSorter = isJournal ? byTime(hosts, write) : undefined
  function print(host: string, from: Stream, lines: readonly string[]): Promise<void> | undefined {
    if (lines.length === 0) return undefined
    if (timeSorter !== undefined) {
      const formatted = lines.map((original) => ({ original, text: form.line(host, from, original) }))
      return timeSorter.add(host, form.stream(from), formatted)
    }
    return write(form.stream(from), lines.map((text) => form.line(host, from, text)).join(''))
  }
  return {
    add: (host, from, bytes) => print(host, from, cutters.get(host)?.[from].add(bytes) ?? []),
    end(host) {
      for (const from of streams) void print(host, from, cutters.get(host)?.[from].end() ?? [])
      timeSorter?.end(host)
    },
  }
}

/** The format for people: aligned host names in colour, and the output without control characters. */
export function linesForPeople(hosts: readonly string[], colors: Record<Stream, Colors>): LineForm {
  const width = Math.max(0, ...hosts.map(widthOf))
  return {
    stream: (from) => from,
    line(host, from, text) {
      const { cyan, green, yellow, bold, red, dim } = colors[from]
      const styles = [cyan, green, yellow, bold]
      const style = styles[hosts.indexOf(host) % styles.length] ?? bold
      const bar = from === 'stderr' ? red('|') : dim('|')
      return `${style(pad(host, width))} ${bar} ${cleanKeepingTabs(text)}`.trimEnd() + '\n'
    },
  }
}

/** Keeps tabs, because other programs may split the lines at them. */
function cleanKeepingTabs(text: string): string {
  return text.split('\t').map(clean).join('\t')
}

/** The format for programs: JSON lines, all on stdout. */
export function linesForPrograms(now: () => Date = () => new Date()): LineForm {
  return { stream: () => 'stdout', line: (host, stream, text) => jsonLine({ type: 'line', host, stream, text }, now()) }
}

export type HostEvent =
  | { type: 'line'; host: string; stream: Stream; text: string }
  | { type: 'exit'; host: string; exitCode: number }
  | { type: 'end'; exitCode: number }

export type HostLine = JsonLine & HostEvent
