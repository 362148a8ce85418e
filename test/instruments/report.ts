import type { OperationRecord } from './history.ts'
import { acknowledged, judge, some } from './judge.ts'
import { unlinearizable } from './linearizable-keys.ts'
import type { Examined } from './members.ts'

export interface Report {
  seed: number
  seconds: number
  acknowledged: number
  /** Writes that no endpoint acknowledged within 5 s. */
  failed: number
  /** Failed writes that may have been applied nevertheless. */
  ambiguous: number
  /** Acknowledged puts on registers, which clients of all endpoints change at the same time. */
  puts: number
  reads: number
  /** Reads that failed on one endpoint. This is normal, because each reader keeps its endpoint while that is down. */
  failedReads: number
  /** Reads that no endpoint answered within 5 s. */
  unreadable: number
  lost: number
  wentBack: number
  neverWritten: number
  /** Keys whose history is not linearizable. */
  notLinearizable: number
  /** The longest time without an acknowledged write, and its begin since the start of the recording. */
  longestGapMs: number
  longestGapBeganMs: number
  /** The longest time in which the recorder itself did not run. A gap may be up to this much too long. */
  ownStallMs: number
  /** The common hash of these members at this revision. If hashes differ, a problem says so. */
  hash: Examined['hash']
  /** The reasons of failed writes. */
  errors: string[]
  readErrors: string[]
  /** Violations of etcd's guarantees. The list must be empty, but failed writes are not in it. */
  problems: string[]
}

export interface Facts {
  seed: number
  seconds: number
  ownStallMs: number
  clusterIds: string[]
}

export function reportOf(history: OperationRecord[], { contents, hash, problems }: Examined, facts: Facts): Report {
  const { clusterIds, ...rest } = facts
  const { problems: judged, ...counts } = judge(history, contents)
  const broken = unlinearizable(history, contents)
  const reads = history.filter(({ type }) => type === 'read')
  const failedReads = reads.filter((read) => read.outcome === 'failed')
  const unreadable = failedReads.filter((read) => 'everywhere' in read).length
  const failedWrites = history.filter((operation) => operation.type === 'write' && operation.outcome === 'failed')
  const mixed = clusterIds.length > 1 ? [`more than one cluster answered: ${clusterIds.toSorted().join(', ')}`] : []
  return {
    ...rest,
    acknowledged: acknowledged(history).length,
    failed: failedWrites.length,
    ambiguous: failedWrites.filter(({ perhaps }) => perhaps).length,
    failedReads: failedReads.length - unreadable,
    unreadable,
    puts: history.filter(({ type, outcome }) => type === 'put' && outcome === 'acknowledged').length,
    reads: reads.length - failedReads.length,
    ...counts,
    notLinearizable: broken.length,
    ...longestGap(history, facts.seconds * 1000),
    hash,
    errors: [...new Set(failedWrites.map(({ error }) => error))],
    readErrors: [...new Set(failedReads.map(({ error }) => error))],
    problems: [...judged, ...some(broken), ...mixed, ...problems],
  }
}

export function reportLine(report: Report): string {
  const { hash, problems } = report
  return [
    `${report.acknowledged} acknowledged in ${report.seconds.toFixed(1)} s`,
    `${report.failed} failed (${report.ambiguous} ambiguous)`,
    `${report.lost} lost`,
    `${report.reads} reads (${report.failedReads} failed at one member, ${report.unreadable} at all)`,
    `${report.wentBack} went back`,
    `linearizable: ${report.notLinearizable === 0 ? 'yes' : `NO, at ${report.notLinearizable} keys`} (${report.puts} concurrent puts)`,
    `longest gap ${Math.round(report.longestGapMs)} ms at ${(report.longestGapBeganMs / 1000).toFixed(1)} s`,
    `own stall ${Math.round(report.ownStallMs)} ms`,
    hash ? `hashkv equal at revision ${hash.revision} on ${hash.members.join(' ')}` : 'hashkv NOT EQUAL',
    `seed ${report.seed}`,
    ...(problems.length > 0 ? [`PROBLEMS: ${problems.length}, first: ${problems[0]}`] : []),
  ].join(' · ')
}

/** Measures from the first acknowledged write to the end of the recording. */
function longestGap(history: OperationRecord[], endMs: number): { longestGapMs: number; longestGapBeganMs: number } {
  const times = [...acknowledged(history).map((write) => write.endMs), endMs].toSorted((a, b) => a - b)
  let longest = { longestGapMs: 0, longestGapBeganMs: 0 }
  for (const [index, time] of times.entries()) {
    const before = times[index - 1] ?? time
    if (time - before > longest.longestGapMs) longest = { longestGapMs: time - before, longestGapBeganMs: before }
  }
  return longest
}
