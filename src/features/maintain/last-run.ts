import { hostname } from 'node:os'

import { administrator } from '#base/own-user.ts'
import { plainWord } from '#base/plain-word.ts'
import { layoutOf } from '#deployed/layout.ts'
import { runScript } from '#engine/run-script.ts'
import type { Script } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { parseJson, hostValueSchemas as is } from '#observe/parse/values.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { contextOf, type Session } from '#session/session.ts'
import { dayS } from './interval.ts'

export interface LastRun {
  /** When it ended, RFC 3339. */
  time: string
  administrator: string
  controller: string
  /** `attention`: it has reported something that needs a person. `locked`: another run held the lock. */
  result: 'done' | 'attention' | 'locked' | 'failed'
}

export interface Schedule {
  everySeconds: number
  /** The time and the controller of the last run that the schedule has started. */
  time: string
  controller: string
}

/** What each host keeps about `maintain`. */
export interface RunRecord {
  lastRun: LastRun
  schedule: Schedule | null
}

/**
 * Returns the newest record of all hosts, as a host that was unreachable has an older one, and a new member has none.
 */
export function newestRecord(cluster: Cluster, observed: ObservedState): RunRecord | undefined {
  const path = layoutOf(cluster).maintained
  return reachedHosts(observed)
    .flatMap(([, { files }]) => parseJson(recordSchema, files.get(path)?.text ?? '') ?? [])
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .at(-1)
}

/**
 * Newer records rank higher, but one that is dated more than a day ahead ranks lowest. Otherwise one host could hide
 * for ever that the schedule has stopped.
 */
function rankOf({ lastRun, schedule }: RunRecord): number {
  const isAhead = [lastRun, schedule ?? lastRun].some(({ time }) => Date.parse(time) > Date.now() + dayS * 1000)
  return isAhead ? 0 : Date.parse(lastRun.time)
}

/**
 * Returns the record after this run. A manual run without `--every` keeps the recorded schedule. Other runs update it,
 * with the interval of `--every`, else the previous interval, else one day.
 */
export function nextRecord(
  before: RunRecord | undefined,
  { result, everyS, isByHand }: { result: LastRun['result']; everyS: number | undefined; isByHand: boolean },
): RunRecord {
  const run = { time: new Date().toISOString(), controller: hostname() }
  const lastRun = { ...run, administrator: administrator(), result }
  if (isByHand && everyS === undefined) return { lastRun, schedule: before?.schedule ?? null }
  return { lastRun, schedule: { ...run, everySeconds: everyS ?? before?.schedule?.everySeconds ?? dayS } }
}

/**
 * Writes the record to all hosts. Needs no lock, as the file is replaced whole. Returns the hosts on which it has
 * failed.
 */
export function writeLastRun(session: Session, record: RunRecord): Promise<string[]> {
  const { maintained, formed } = layoutOf(session.cluster)
  // Write only on hosts that have the marker of a bootstrapped cluster (`formed`).
  const text = '[ ! -e "$2" ] || { printf "%s\\n" "$3" >"$1.new" && move_file "$1.new" "$1"; }'
  return runOnAllHosts(session, 'record the run', { text, args: [maintained, formed, JSON.stringify(record)] })
}

/** Returns the hosts on which it has failed. */
export function removeRecord(session: Session): Promise<string[]> {
  const script = { text: 'rm -f -- "$1"', args: [layoutOf(session.cluster).maintained] }
  return runOnAllHosts(session, 'remove the record of maintain', script)
}

async function runOnAllHosts(session: Session, what: string, script: Script): Promise<string[]> {
  const { connections, signal, timeoutMs } = contextOf(session)
  const failed = [...connections].map(async ([name, connection]) => {
    if (connection.kind !== 'connected') return [name]
    const options = { what, signal, timeoutMs: timeoutMs(name) }
    const result = await runScript(connection.host, { ...script, changes: true }, options).catch(() => undefined)
    return result?.code === 0 ? [] : [name]
  })
  return (await Promise.all(failed)).flat()
}

const run = { time: is.time, controller: is.text.transform(plainWord) }
const recordSchema = is.object({
  lastRun: is.object({ ...run, administrator: is.text, result: is.literal(['done', 'attention', 'locked', 'failed']) }),
  schedule: is.object({ ...run, everySeconds: is.count.positive().max(36_500 * dayS) }).nullable(),
})
