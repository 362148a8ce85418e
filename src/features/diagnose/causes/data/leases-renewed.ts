import { countText } from '#ui/units.ts'
import type { Cause } from '../../cause.ts'
import { rate } from '../../facts.ts'
import { ranked, sum } from '../../numbers.ts'
import { bursts, lengthMs, overlaps } from '../../spans.ts'
import { msText } from '../../wording.ts'

/** Each new leader resets every lease to its full TTL, so frequent elections keep leases from expiring. */
export const leasesRenewed: Cause = {
  finding: 'leases-renewed',
  isLatent: true,
  find(facts) {
    const renewedPerS = sum(facts.hosts, (host) => rate(host, 'leasesRenewed'))
    const overdue = (facts.recording.wal?.leases ?? []).flatMap((leases) => {
      // The latest series of new leaders since the grant, each within one TTL of the one before. `number` is the term.
      const changes = bursts(
        facts.leaders.filter(({ number = 0 }) => number > leases.term),
        1000 * leases.ttlS,
      ).at(-1)
      if (changes === undefined || changes.items.length < 3 || !overlaps(changes, facts.now, 1000 * leases.ttlS))
        return []
      return facts.now.toMs - changes.fromMs > 1000 * leases.ttlS ? [{ ...leases, changes }] : []
    })
    const [largest] = ranked(overdue, ({ count }) => count)
    const count = sum(overdue, (each) => each.count)
    // Clients may keep their leases alive on purpose. The sample must be long enough to show that.
    if (largest === undefined || renewedPerS * largest.ttlS >= count || count < largest.ttlS / 30) return []
    const evidence = [
      `the leader changed ${largest.changes.items.length} times in ${msText(lengthMs(largest.changes))}`,
      `${countText(count, 'lease')} with a TTL of ${largest.ttlS} s should have ended, as no client renews them`,
    ]
    const message = 'leases never expire, because each new leader renews them'
    return [
      { span: { ...facts.now, fromMs: largest.changes.fromMs }, hosts: [], certainty: 'likely', message, evidence },
    ]
  },
  next: () => ["end the changes of the leader, or turn on etcd's lease checkpoints"],
}
