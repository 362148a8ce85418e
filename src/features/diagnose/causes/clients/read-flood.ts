import type { Cause, Suspect } from '../../cause.ts'
import { signCount, longestMs, mostFrequentValue, rate } from '../../facts.ts'
import { busiest } from '../../load.ts'
import { during } from '../../spans.ts'
import { belowText, msText, numberText, percent } from '../../wording.ts'

/** Finds members that are busy with many reads during the measurement (`facts.now`), while requests are slow. */
export const readFlood: Cause = {
  finding: 'read-flood',
  explainedBy: ['huge-reads', 'disk-slow', 'disk-neighbour', 'disk-stall', 'packet-loss', 'memory-pressure'],
  find: (facts) =>
    facts.hosts.flatMap((host): Suspect[] => {
      // A read that counts or sorts a large range works long for a small answer.
      const scans = during(facts.on(host.name, 'read-work'), facts.now).filter((sign) => sign.prefix !== undefined)
      const isMany = rate(host, 'reads') >= 2000 || signCount(scans) >= 20
      if (!isMany || rate(host, 'cpuS') < 0.3 || !facts.clientsSuffer(facts.now, host.name)) return []
      const prefix = mostFrequentValue(scans, 'prefix')
      const message = `${busiest(host, 'sentBytes')?.address ?? 'a client'} floods ${host.name} with reads${belowText(prefix)}`
      const evidence = [
        `it answers ${numberText(rate(host, 'reads'))} reads a second, with ${percent(rate(host, 'cpuS'))} of a core`,
        scans.length > 0 && `${signCount(scans)} reads of ranges worked for up to ${msText(longestMs(scans))}`,
      ]
      return [{ span: facts.now, hosts: [host.name], certainty: 'likely', message, evidence }]
    }),
  next: () => ['let that client watch instead of polling, or spread its reads over all members'],
}
