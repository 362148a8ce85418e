import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { mostly, rate, type Facts, type Sign } from '../../facts.ts'
import { bytesPerSecond, writerText } from '../../load.ts'
import type { FindingCode } from '../../model.ts'
import { highest, ranked, ratio, sum } from '../../numbers.ts'
import { walFileBytes } from '../../signs/space.ts'
import { bursts, during, lengthMs, type Span } from '../../spans.ts'
import { belowText, numberText, percent } from '../../wording.ts'

export const writeFlood: Cause = {
  finding: 'write-flood',
  victimOf: ['lease-expiry'],
  find: (facts) => facts.withPast(ofSample(facts), ofLog(facts)),
  next: () => ['let that client write less or smaller values; behind kube-apiserver, its audit log names the caller'],
}

/** From these rates on, writes can explain trouble. Four times as much from one writer is a finding without any. */
const high = { bytesPerS: 1.5e6, writesPerS: 500 }

/** A busy cluster suffers from any fault. Its writes are the cause only if there is no other, or they are extreme. */
function excuses(load: number): FindingCode[] {
  // oxfmt-ignore
  return load >= 3 ? [] : [
    'disk-slow', 'disk-neighbour', 'disk-stall', 'cpu-starved', 'memory-pressure', 'host-paused', 'member-crashed',
    'packet-loss', 'network-cut', 'defragmentation', 'compaction-pause', 'huge-reads', 'login-storm',
  ]
}

function ofSample(facts: Facts): Suspect[] {
  const writers = facts.recording.wal?.now ?? []
  const [writes, bytes] = [rate(facts.newest, 'committed'), bytesPerSecond(facts)]
  const [ofWrites, ofBytes] = [writes / high.writesPerS, bytes / high.bytesPerS]
  const pending = sum(facts.hosts, ({ before, after }) =>
    Math.min(before?.figures.pending ?? 0, after?.figures.pending ?? 0),
  )
  const measure = ofBytes > ofWrites ? 'bytes' : 'requests'
  const [top] = ranked(writers, (each) => each[measure])
  const share = ratio(
    top?.[measure] ?? 0,
    sum(writers, (each) => each[measure]),
  )
  const load = Math.max(ofWrites, ofBytes)
  // With a queue of this length, each write waits for 50 ms.
  const isQueued = pending >= Math.max(20, writes / 20)
  if (facts.hurts(facts.now) || isQueued ? load < 1 : load < 4 || share < 0.8) return []
  const message =
    top === undefined
      ? 'clients flood the cluster with writes'
      : writerText(top, `writes ${percent(share)} of all ${measure}`)
  const evidence = [
    `the cluster takes ${numberText(writes)} writes${bytes > 0 ? ` with ${bytesText(bytes)}` : ''} a second`,
    pending > 1 && `${pending} writes wait for their turn`,
  ]
  return [{ span: facts.now, hosts: [], certainty: 'certain', message, evidence, victimOf: excuses(load) }]
}

/** The log tells when a file of the WAL was full, and the revisions of slow writes. */
function ofLog(facts: Facts): Suspect[] {
  const steps = facts.hosts.flatMap(({ name }) => [
    ...stepsBetween(facts.on(name, 'wal-file')),
    ...stepsBetween(facts.on(name, 'revision').filter(({ number }) => number)),
  ])
  // A restore raises the revision at once.
  const fast = steps.filter(
    ({ bytes, writes }) => bytes >= 2 * high.bytesPerS || (writes >= high.writesPerS && writes < 1e5),
  )
  return bursts(fast).flatMap((span, at, all): Suspect[] => {
    const [writes, bytes] = [highest(span.items, (step) => step.writes), highest(span.items, (step) => step.bytes)]
    // A rate that is usual for this cluster explains nothing.
    const isUsual = bytes <= 2 * bytesPerSecond(facts) && writes < 3 * rate(facts.newest, 'revision')
    if (isUsual || (!facts.hurts(span) && bytes < 4 * high.bytesPerS)) return []
    const slow = during(facts.trouble, span).filter(({ operation }) => operation === 'write')
    const weighed = slow.map((sign) => ({ ...sign, count: sign.count * (bytes > 0 ? (sign.bytes ?? 0) : 1) }))
    const prefix = mostly(weighed, 'prefix')
    const below = weighed.filter((sign) => sign.prefix === prefix)
    const from = [mostly(below, 'client'), mostly(below, 'address')].filter(Boolean)
    const last = at === all.length - 1 ? facts.recording.wal?.earlier[0] : undefined
    const evidence = [
      bytes > 0 && `the WAL grew by up to ${bytesText(bytes)} a second`,
      writes > 0 && `the cluster took up to ${numberText(writes)} writes a second`,
      from.length > 0 && `the slow writes came mostly from ${from.join(' at ')}${belowText(prefix)}`,
      last && `in the end of the WAL, which has no times, ${writerText(last, 'wrote most')}`,
    ]
    const message = 'clients flooded the cluster with writes'
    return [{ span, hosts: [], certainty: 'likely', message, evidence, victimOf: excuses(bytes / high.bytesPerS) }]
  })
}

/** Events are merged by the second, so shorter steps would give wrong rates. */
function stepsBetween(signs: readonly Sign[]): (Span & Record<'writes' | 'bytes', number>)[] {
  let [from] = signs
  return signs.flatMap((to) => {
    if (from === undefined || to.atMs - from.atMs < (to.kind === 'revision' ? 3000 : 500)) return []
    const span = { fromMs: from.atMs, toMs: to.atMs }
    const [writes, bytes] = [(to.number ?? 0) - (from.number ?? 0), to.kind === 'wal-file' ? walFileBytes : 0]
    from = to
    return [{ ...span, writes: (1000 * writes) / lengthMs(span), bytes: (1000 * bytes) / lengthMs(span) }]
  })
}
