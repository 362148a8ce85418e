import type { RunEvent, RunSummary } from '#engine/events.ts'

export type ToldEvent = RunEvent & { time: string }

/** The seconds of each phase of one run, in their order. */
export type Phases = Record<string, number>

interface FreshPhases extends Phases {
  /** From the start of the program to the first command on a host, including the time to load the inventory. */
  connect: number
  /** The lock and the first probe of all hosts. */
  observe: number
  /** The controller prepares binaries and certificates. */
  prepare: number
  /** All files are written to the hosts. */
  transfer: number
  /** From the start of the members until all are healthy. */
  quorum: number
}

export function eventsIn(stdout: string): ToldEvent[] {
  return stdout
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as ToldEvent)
}

export function summaryIn(events: readonly ToldEvent[]): RunSummary | undefined {
  return events.find((event) => event.type === 'run-end')?.summary
}

/** The phases of an `up` that has nothing to change. */
interface LookPhases extends Phases {
  /** The start of Node.js, the inventory and the logins. */
  login: number
  /** One script runs on each host. */
  read: number
  /** The observed and the desired state are compared. */
  compare: number
}

const at = (event: ToldEvent | undefined): number => (event === undefined ? Number.NaN : Date.parse(event.time) / 1000)

/** `seconds` is the time of the whole process. */
export function lookPhasesOf(events: readonly ToldEvent[], seconds: number): LookPhases {
  const [begin = 0, read = 0, compare = 0, end = 0] = ['run-begin', 'observe-begin', 'observe-end', 'run-end'].map(
    (type) => at(events.find((event) => event.type === type)),
  )
  return { login: seconds - (end - begin) + (read - begin), read: compare - read, compare: end - compare }
}

/** `seconds` is the time of the whole process. */
export function freshPhasesOf(events: readonly ToldEvent[], seconds: number): FreshPhases {
  const end = at(events.find(({ type }) => type === 'run-end'))
  const command = events.find((event) => event.type === 'command')
  const marks = [
    end - seconds,
    at(command) - (command?.type === 'command' ? command.durationMs / 1000 : 0),
    at(events.find(({ type }) => type === 'lock-taken')),
    at(events.find(({ type }) => type === 'change-begin')),
    at(events.find((event) => event.type === 'wave' && event.changes.some(({ what }) => what === 'start the member'))),
    end,
  ]
  const [connect = 0, observe = 0, prepare = 0, transfer = 0, quorum = 0] = marks
    .slice(1)
    .map((mark, index) => mark - (marks[index] ?? 0))
  return { connect, observe, prepare, transfer, quorum }
}

/** The phases of `rotate-certs`. `seconds` is the time of the whole process. */
export function rotatePhasesOf(events: readonly ToldEvent[], seconds: number): Phases {
  const [first = 0, others = 0] = events.filter(({ type }) => type === 'wave').map(at)
  const [locked = 0, released = 0, end = 0] = ['lock-taken', 'lock-released', 'run-end'].map((type) =>
    at(events.find((event) => event.type === type)),
  )
  return {
    'login, lock and read': seconds - (end - locked),
    issue: first - locked,
    'try on one member': others - first,
    'other members': released - others,
    'prove with handshakes': end - released,
  }
}
