import { bytesText } from '#ui/units.ts'
import type { Cause, Suspect } from '../../cause.ts'
import { countOf, hostsOf, longestMs, mostly, rate, type Facts, type Sign } from '../../facts.ts'
import { busiest } from '../../load.ts'
import { highest } from '../../numbers.ts'
import { bursts, overlaps, type Burst } from '../../spans.ts'
import { amountOf, belowText, listText, msText } from '../../wording.ts'

export const hugeReads: Cause = {
  finding: 'huge-reads',
  victimOf: ['disk-stall', 'defragmentation', 'host-paused'],
  find(facts) {
    const logged = bursts(facts.signs('slow-request', 'slow-answer', 'read-work').filter(isHuge))
      .filter(({ items }) => countOf(items) >= 20 || longestMs(items) >= 1000)
      .map((burst) => ofLog(burst))
    return logged.some(({ span }) => overlaps(span, facts.now)) ? logged : [...logged, ...ofSample(facts)]
  },
  next: () => ['let that client read in pages, or watch; behind kube-apiserver, its audit log names the caller'],
}

/** A read that has only waited is a victim, unless its answer is a burden by itself. */
function isHuge({ kind, operation, keys = 0, bytes = 0 }: Sign): boolean {
  return kind === 'read-work' ? keys >= 2000 : operation === 'read' && bytes >= 8e6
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

/** Reads below 100 ms are not logged. */
function ofSample(facts: Facts): Suspect[] {
  return facts.hosts.flatMap((host): Suspect[] => {
    const [bytes, reads] = [rate(host, 'sentBytes'), rate(host, 'reads')]
    const isBackup = facts.on(host.name, 'backup').some((sign) => overlaps(sign, facts.now, 120_000))
    if (bytes < 20e6 || reads < 1 || bytes / reads < 500_000 || rate(host, 'watchEvents') > 5 * reads || isBackup)
      return []
    const message = `${busiest(host, 'sentBytes')?.address ?? 'a client'} reads huge ranges from ${host.name}`
    const evidence = [`${host.name} sends ${bytesText(bytes)} a second, for ${amountOf(reads, 'read')}`]
    return [{ span: facts.now, hosts: [host.name], certainty: 'likely', message, evidence }]
  })
}
