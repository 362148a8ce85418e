import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { countOf, hostsOf, longestMs, mostly, rate, type Facts, type Sign } from '../../facts.ts'
import { busiest } from '../../load.ts'
import { highest, ranked, ratio, sum } from '../../numbers.ts'
import type { HostRecord } from '../../recording.ts'
import { bursts, during, overlaps, type Burst } from '../../spans.ts'
import { amountOf, belowText, listText, msText } from '../../wording.ts'

export const hugeReads: Cause = {
  finding: 'huge-reads',
  victimOf: ['disk-stall', 'defragmentation', 'host-paused'],
  find(facts) {
    const huge = facts.signs('slow-request', 'slow-answer', 'read-work').filter(isHuge)
    const logged = bursts(huge)
      .filter(({ items }) => countOf(items) >= 20 || longestMs(items) >= 1000)
      .map((burst) => ofLog(burst))
    return logged.some(({ span }) => overlaps(span, facts.now)) ? logged : [...logged, ...ofSample(facts, huge)]
  },
  next: () => ['let that client read in pages, or watch; behind kube-apiserver, its audit log names the caller'],
}

const hugeBytes = 8e6

/** A read that has only waited is a victim, unless its answer is a burden by itself. */
function isHuge({ kind, operation, keys = 0, bytes = 0 }: Sign): boolean {
  return kind === 'read-work' ? keys >= 2000 : operation === 'read' && bytes >= hugeBytes
}

function ofLog(span: Burst<Sign>): Suspect {
  const { items } = span
  const most = (field: 'prefix' | 'address') => mostly(items, field)
  const workMs = longestMs(items.filter(({ kind }) => kind === 'read-work'))
  const keys = highest(items, (sign) => sign.keys)
  const bytes = highest(items, (sign) => sign.bytes)
  return {
    span,
    hosts: hostsOf(items),
    certainty: workMs > 0 ? 'certain' : 'likely',
    message: `${most('address') ?? 'a client'} read huge ranges${belowText(most('prefix'))} from ${listText(hostsOf(items))}`,
    evidence: [
      `one answer had up to ${amountOf(keys, 'key')}${bytes > 0 ? ` and ${bytesText(bytes)}` : ''}`,
      `it took up to ${msText(longestMs(items))}${workMs > 0 ? `, with up to ${msText(workMs)} of its own work` : ''}`,
    ],
  }
}

/** Reads below 100 ms are not logged. Most clients spread their reads over the members, so these count together. */
function ofSample(facts: Facts, logged: readonly Sign[]): Suspect[] {
  const sending = facts.hosts.filter((host) => sendsHugeAnswers(facts, host))
  const [bytes, reads] = [sum(sending, (host) => rate(host, 'sentBytes')), sum(sending, (host) => rate(host, 'reads'))]
  // A few reads are no pattern. An overloaded member sends little, so the size of its answers counts too.
  if (reads < 0.35 || (bytes < 20e6 && bytes / reads < hugeBytes)) return []
  const hosts = sending.map(({ name }) => name)
  const clients = sending.flatMap((host) => busiest(host, 'sentBytes') ?? [])
  // The sample misses short connections, and then a bystander leads.
  const client = ranked(clients, ({ sentBytes }) => sentBytes).find(({ sentBytes }) => sentBytes >= bytes / reads / 2)
  const prefix = mostly(during(logged, facts.now, 60_000), 'prefix')
  const message = `${client?.address ?? 'a client'} reads huge ranges${belowText(prefix)} from ${listText(hosts)}`
  const evidence = [`etcd sends ${bytesText(bytes)} a second there, and ${bytesText(bytes / reads)} for each read`]
  return [{ span: facts.now, hosts, certainty: 'likely', message, evidence }]
}

function sendsHugeAnswers(facts: Facts, host: HostRecord): boolean {
  const reads = rate(host, 'reads')
  const isBackup = facts.on(host.name, 'backup').some((sign) => overlaps(sign, facts.now, 120_000))
  return ratio(rate(host, 'sentBytes'), reads) >= 500_000 && rate(host, 'watchEvents') <= 5 * reads && !isBackup
}
