import type { Cause, Suspect } from '../../cause.ts'
import { rate, type DiagnosisFacts } from '../../facts.ts'
import { sum } from '../../numbers.ts'
import { slowEverywhere } from '../../signs/applies.ts'
import { numberText } from '../../wording.ts'

export const leaseExpiry: Cause = {
  finding: 'lease-expiry',
  explainedBy: ['disk-stall', 'disk-slow', 'compaction-pause'],
  find: (facts) => [...slowEverywhere(facts, 'revoke', () => 'a lease with many keys ended'), ...massExpiry(facts)],
  next: () => [
    'let the client spread its keys over leases that end at different times; for kube-apiserver, lower --lease-reuse-duration-seconds',
  ],
}

function massExpiry(facts: DiagnosisFacts): Suspect[] {
  const perS = sum(facts.hosts, (host) => rate(host, 'leasesExpired'))
  if (perS < (facts.clientsSuffer(facts.now) ? 200 : 500)) return []
  const evidence = [`${numberText(perS)} leases expire a second, and each is a write`]
  return [{ span: facts.now, hosts: [], certainty: 'likely', message: 'many leases expire at once', evidence }]
}
