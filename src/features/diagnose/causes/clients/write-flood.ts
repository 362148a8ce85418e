import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { mostFrequentValue, rate, type DiagnosisFacts, type LoggedSign } from '../../facts.ts'
import { bytesPerSecond, writerText } from '../../load.ts'
import type { FindingCode } from '../../model.ts'
import { highest, ranked, ratio, sum } from '../../numbers.ts'
import { walFileBytes } from '../../signs/space.ts'
import { bursts, during, lengthMs, type TimeSpan } from '../../spans.ts'
import { belowText, numberText, percent } from '../../wording.ts'

/**
 * The cause "clients write too much". Its suspects, the periods in which that may have happened, come from the logs and
 * from the sample, which is the short measurement that `diagnose` has just taken.
 */
export const writeFlood: Cause = {
  finding: 'write-flood',
  explainedBy: ['lease-expiry'],
  find: (facts) => facts.withPast(suspectsFromSample(facts), suspectsFromLog(facts)),
  next: () => ['let that client write less or smaller values; behind kube-apiserver, its audit log names the caller'],
}

/** The rates from which writes can explain slow requests, timeouts or elections. A `load` is a multiple of these. */
const high = { bytesPerS: 1.5e6, writesPerS: 500 }

/**
 * Returns the causes that take precedence over a write flood. A busy cluster suffers from any fault, so below a load of
 * 3, its writes are blamed only if no other cause is found.
 */
function strongerCauses(load: number): FindingCode[] {
  // oxfmt-ignore
  return load >= 3 ? [] : [
    'disk-slow', 'disk-neighbour', 'disk-stall', 'cpu-starved', 'memory-pressure', 'host-paused', 'member-crashed',
    'packet-loss', 'network-cut', 'defragmentation', 'compaction-pause', 'huge-reads', 'login-storm',
  ]
}

function suspectsFromSample(facts: DiagnosisFacts): Suspect[] {
  const writers = facts.recording.wal?.now ?? []
  const writesPerS = rate(facts.newest, 'committed')
  const bytesPerS = bytesPerSecond(facts)
  const writeLoad = writesPerS / high.writesPerS
  const byteLoad = bytesPerS / high.bytesPerS
  // Count only the proposals that were queued at both readings of the metrics.
  const pending = sum(facts.hosts, ({ before, after }) =>
    Math.min(before?.figures.pending ?? 0, after?.figures.pending ?? 0),
  )
  const measure = byteLoad > writeLoad ? 'bytes' : 'requests'
  const [topWriter] = ranked(writers, (each) => each[measure])
  const share = ratio(
    topWriter?.[measure] ?? 0,
    sum(writers, (each) => each[measure]),
  )
  const load = Math.max(writeLoad, byteLoad)
  // A queue counts from 20 writes on, and only if it makes each write wait for at least 50 ms.
  const isQueued = pending >= Math.max(20, writesPerS / 20)
  const hasTrouble = facts.clientsSuffer(facts.now) || isQueued
  // Without trouble, report only an extreme load that comes mostly from one writer.
  if (hasTrouble ? load < 1 : load < 4 || share < 0.8) return []
  const message =
    topWriter === undefined
      ? 'clients flood the cluster with writes'
      : writerText(topWriter, `writes ${percent(share)} of all ${measure}`)
  const evidence = [
    `the cluster takes ${numberText(writesPerS)} writes${bytesPerS > 0 ? ` with ${bytesText(bytesPerS)}` : ''} a second`,
    pending > 1 && `${pending} writes wait for their turn`,
  ]
  return [{ span: facts.now, hosts: [], certainty: 'certain', message, evidence, explainedBy: strongerCauses(load) }]
}

/**
 * Finds past floods. The log shows write rates in two ways: when a WAL file was full, and the revisions of slow writes.
 */
function suspectsFromLog(facts: DiagnosisFacts): Suspect[] {
  const intervals = facts.hosts.flatMap(({ name }) => [
    ...ratesBetween(facts.on(name, 'wal-file')),
    ...ratesBetween(facts.on(name, 'revision').filter(({ number }) => number)),
  ])
  // A restore raises the revision in one jump, so an impossible rate of writes is ignored.
  const fastIntervals = intervals.filter(
    ({ bytes, writes }) => bytes >= 2 * high.bytesPerS || (writes >= high.writesPerS && writes < 1e5),
  )
  return bursts(fastIntervals).flatMap((span, index, all): Suspect[] => {
    const writes = highest(span.items, (interval) => interval.writes)
    const bytes = highest(span.items, (interval) => interval.bytes)
    // A rate that is usual for this cluster explains nothing.
    const isUsual = bytes <= 2 * bytesPerSecond(facts) && writes < 3 * rate(facts.newest, 'revision')
    if (isUsual || (!facts.clientsSuffer(span) && bytes < 4 * high.bytesPerS)) return []
    const slowWrites = during(facts.trouble, span).filter(({ operation }) => operation === 'write')
    // If the flood shows in the bytes of the WAL, weigh each slow write by its size.
    const weighed = slowWrites.map((sign) => ({ ...sign, count: sign.count * (bytes > 0 ? (sign.bytes ?? 0) : 1) }))
    const prefix = mostFrequentValue(weighed, 'prefix')
    const ofPrefix = weighed.filter((sign) => sign.prefix === prefix)
    const origin = [mostFrequentValue(ofPrefix, 'client'), mostFrequentValue(ofPrefix, 'address')].filter(Boolean)
    // The end of the WAL has no times, so it can be evidence only for the latest flood.
    const topWalWriter = index === all.length - 1 ? facts.recording.wal?.earlier[0] : undefined
    const evidence = [
      bytes > 0 && `the WAL grew by up to ${bytesText(bytes)} a second`,
      writes > 0 && `the cluster took up to ${numberText(writes)} writes a second`,
      origin.length > 0 && `the slow writes came mostly from ${origin.join(' at ')}${belowText(prefix)}`,
      topWalWriter && `in the end of the WAL, which has no times, ${writerText(topWalWriter, 'wrote most')}`,
    ]
    const message = 'clients flooded the cluster with writes'
    return [
      { span, hosts: [], certainty: 'likely', message, evidence, explainedBy: strongerCauses(bytes / high.bytesPerS) },
    ]
  })
}

/**
 * Returns the writes and bytes per second between consecutive log events: those of a full WAL file, or those with a
 * revision as their `number`. Events of the same second are merged, so a very short interval would give a wrong rate,
 * and is joined with the next one.
 */
function ratesBetween(signs: readonly LoggedSign[]): (TimeSpan & Record<'writes' | 'bytes', number>)[] {
  let [from] = signs
  return signs.flatMap((to) => {
    if (from === undefined || to.atMs - from.atMs < (to.kind === 'revision' ? 3000 : 500)) return []
    const span = { fromMs: from.atMs, toMs: to.atMs }
    const writes = (to.number ?? 0) - (from.number ?? 0)
    const bytes = to.kind === 'wal-file' ? walFileBytes : 0
    from = to
    return [{ ...span, writes: (1000 * writes) / lengthMs(span), bytes: (1000 * bytes) / lengthMs(span) }]
  })
}
