import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import {
  signCount,
  hostsOfSigns,
  longestMs,
  mostFrequentValue,
  rate,
  type DiagnosisFacts,
  type LoggedSign,
} from '../../facts.ts'
import { busiest } from '../../load.ts'
import { highest, ranked, ratio, sum } from '../../numbers.ts'
import type { HostRecord } from '../../recording.ts'
import { bursts, during, overlaps, type Burst } from '../../spans.ts'
import { amountOf, belowText, listText, msText } from '../../wording.ts'

/** Three reads or fewer in a sample are no pattern. */
const minReadsPerS = 0.35

/**
 * Finds clients that read very large ranges: in the logs, or else in the sample, the ten seconds of measurement at
 * `facts.now`. In the logs, `read-work` is the time that a read has worked rather than waited.
 */
export const hugeReads: Cause = {
  finding: 'huge-reads',
  explainedBy: ['disk-stall', 'defragmentation', 'host-paused'],
  find(facts) {
    const huge = facts.signs('slow-request', 'slow-answer', 'read-work').filter(isHuge)
    const logged = bursts(huge)
      .filter(({ items }) => signCount(items) >= 20 || longestMs(items) >= 1000)
      .map((burst) => suspectFromLog(burst))
    return logged.some(({ span }) => overlaps(span, facts.now))
      ? logged
      : [...logged, ...suspectsFromSample(facts, huge)]
  },
  next: () => ['let that client read in pages, or watch; behind kube-apiserver, its audit log names the caller'],
}

const hugeBytes = 8e6

/** Any read can be slow because it has waited. A read is huge only if it has scanned many keys or sent many bytes. */
function isHuge({ kind, operation, keys = 0, bytes = 0 }: LoggedSign): boolean {
  return kind === 'read-work' ? keys >= 2000 : operation === 'read' && bytes >= hugeBytes
}

function suspectFromLog(span: Burst<LoggedSign>): Suspect {
  const { items } = span
  const mostFrequent = (field: 'prefix' | 'address') => mostFrequentValue(items, field)
  const workMs = longestMs(items.filter(({ kind }) => kind === 'read-work'))
  const keys = highest(items, (sign) => sign.keys)
  const bytes = highest(items, (sign) => sign.bytes)
  return {
    span,
    hosts: hostsOfSigns(items),
    certainty: workMs > 0 ? 'certain' : 'likely',
    message: `${mostFrequent('address') ?? 'a client'} read huge ranges${belowText(mostFrequent('prefix'))} from ${listText(hostsOfSigns(items))}`,
    evidence: [
      `one answer had up to ${amountOf(keys, 'key')}${bytes > 0 ? ` and ${bytesText(bytes)}` : ''}`,
      `it took up to ${msText(longestMs(items))}${workMs > 0 ? `, with up to ${msText(workMs)} of its own work` : ''}`,
    ],
  }
}

/**
 * Finds huge reads in the metrics, because etcd logs no read below 100 ms. Most clients spread their reads over the
 * members, so the members' rates are added up.
 */
function suspectsFromSample(facts: DiagnosisFacts, logged: readonly LoggedSign[]): Suspect[] {
  const sending = facts.hosts.filter((host) => sendsHugeAnswers(facts, host))
  const bytes = sum(sending, (host) => rate(host, 'sentBytes'))
  const reads = sum(sending, (host) => rate(host, 'reads'))
  // An overloaded member sends little, so huge answers count even below 20 MB a second.
  if (reads < minReadsPerS || (bytes < 20e6 && bytes / reads < hugeBytes)) return []
  const hosts = sending.map(({ name }) => name)
  const clients = sending.flatMap((host) => busiest(host, 'sentBytes') ?? [])
  // The sample misses short connections, so the busiest address may be innocent. Name it only if it has received at
  // least half of an average answer.
  const client = ranked(clients, ({ sentBytes }) => sentBytes).find(({ sentBytes }) => sentBytes >= bytes / reads / 2)
  const prefix = mostFrequentValue(during(logged, facts.now, 60_000), 'prefix')
  const message = `${client?.address ?? 'a client'} reads huge ranges${belowText(prefix)} from ${listText(hosts)}`
  const evidence = [`etcd sends ${bytesText(bytes)} a second there, and ${bytesText(bytes / reads)} for each read`]
  return [{ span: facts.now, hosts, certainty: 'likely', message, evidence }]
}

/** Whether the member sends 500 kB or more for each read, and neither watches nor a backup explain these bytes. */
function sendsHugeAnswers(facts: DiagnosisFacts, host: HostRecord): boolean {
  const reads = rate(host, 'reads')
  const isBackup = facts.on(host.name, 'backup').some((sign) => overlaps(sign, facts.now, 120_000))
  return ratio(rate(host, 'sentBytes'), reads) >= 500_000 && rate(host, 'watchEvents') <= 5 * reads && !isBackup
}
