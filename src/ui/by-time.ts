type Stream = 'stdout' | 'stderr'

interface Timed {
  atMs: number
  stream: Stream
  text: string
}

/** Merges the log lines of several hosts in the order of their times. */
export interface ByTime {
  /**
   * Adds lines of a host. The time is read from `original`, and `text` is printed. The returned promise is pending
   * while too many lines of this host wait for other hosts.
   */
  add(host: string, stream: Stream, lines: readonly { original: string; text: string }[]): Promise<void> | undefined
  /** Must be called after the last line of a host, so that the others no longer wait for it. */
  end(host: string): void
}

/** The highest number of lines of one host that may wait. */
const maxWaitingLines = 2000

/**
 * Prints a line as soon as every other unfinished host has a later line. Not for endless output: a host without new
 * lines would delay all others.
 */
export function byTime(
  hosts: readonly string[],
  write: (stream: Stream, text: string) => Promise<void> | undefined,
): ByTime {
  const waiting = new Map(hosts.map((host): [string, Timed[]] => [host, []]))
  const unfinished = new Set(hosts)
  const latestMsByHost = new Map<string, number>()
  const resumeByHost = new Map<string, () => void>()
  /** The last promise with which the output has asked for a pause. */
  let written: Promise<void> | undefined

  function next(): Timed | undefined {
    const firsts = [...waiting].flatMap(([host, [first]]) => (first === undefined ? [] : [{ host, first }]))
    const hasLineOfEachHost = [...unfinished].every((host) => firsts.some((each) => each.host === host))
    if (!hasLineOfEachHost || firsts.length === 0) return undefined
    const { host } = firsts.reduce((best, each) => (each.first.atMs < best.first.atMs ? each : best))
    return waiting.get(host)?.shift()
  }

  function print(): void {
    for (let line = next(); line !== undefined; line = next()) written = write(line.stream, line.text) ?? written
    for (const [host, resume] of resumeByHost)
      if ((waiting.get(host)?.length ?? 0) <= maxWaitingLines) {
        resumeByHost.delete(host)
        resume()
      }
  }

  return {
    add(host, stream, lines) {
      const queue = waiting.get(host) ?? []
      for (const { original, text } of lines) {
        // A continuation line has no time of its own.
        const atMs = Math.max(latestMsByHost.get(host) ?? 0, timeOf(original))
        latestMsByHost.set(host, atMs)
        queue.push({ atMs, stream, text })
      }
      print()
      if (queue.length <= maxWaitingLines) return written
      return new Promise((resolve) => resumeByHost.set(host, resolve))
    },
    end(host) {
      unfinished.delete(host)
      print()
    },
  }
}

/** Reads the time of a journal line. etcd's own time is preferred, because the journal has only whole seconds. */
function timeOf(line: string): number {
  const [, etcdTime] = /"ts":"(\d{4}-[\dT:.-]+(?:Z|[+-]\d\d:?\d\d))"/.exec(line) ?? []
  const [journal] = /^\d{4}-\d\d-\d\dT[\d:]+(?:Z|[+-]\d\d:?\d\d)/.exec(line) ?? []
  const atMs = Date.parse((etcdTime ?? journal ?? '').replace(/([+-]\d\d)(\d\d)$/, '$1:$2'))
  return Number.isNaN(atMs) ? 0 : atMs
}
