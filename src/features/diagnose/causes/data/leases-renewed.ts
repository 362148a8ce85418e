import { countText } from '#ui/units.ts'
import type { Cause } from '../../cause.ts'
import { rate } from '../../facts.ts'
import { ranked, sum } from '../../numbers.ts'
import { bursts, lengthMs, overlaps } from '../../spans.ts'
import { msText } from '../../wording.ts'

/** Each new leader gives every lease its full time again. */
export const leasesRenewed: Cause = {
  finding: 'leases-renewed',
  isLatent: true,
  find(facts) {
    const renewedPerS = sum(facts.hosts, (host) => rate(host, 'leasesRenewed'))
    const overdue = (facts.recording.wal?.leases ?? []).flatMap((leases) => {
      const changes = bursts(
        facts.leaders.filter(({ number = 0 }) => number > leases.term),
        1000 * leases.ttlS,
      ).at(-1)
      if (changes === undefined || changes.items.length < 3 || !overlaps(changes, facts.now, 1000 * leases.ttlS))
        return []
      return facts.now.toMs - changes.fromMs > 1000 * leases.ttlS ? [{ ...leases, changes }] : []
    })
    const [most] = ranked(overdue, ({ count }) => count)
    const count = sum(overdue, (each) => each.count)
    // Clients may keep their leases alive on purpose. The sample must be long enough to show that.
    if (most === undefined || renewedPerS * most.ttlS >= count || count < most.ttlS / 30) return []
    const evidence = [
      `the leader changed ${most.changes.items.length} times in ${msText(lengthMs(most.changes))}`,
      `${countText(count, 'lease')} with a TTL of ${most.ttlS} s should have ended, as no client renews them`,
    ]
    const message = 'leases never expire, because each new leader renews them'
    return [{ span: { ...facts.now, fromMs: most.changes.fromMs }, hosts: [], certainty: 'likely', message, evidence }]
  },
  next: () => ["end the changes of the leader, or turn on etcd's lease checkpoints"],
}
