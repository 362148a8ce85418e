import { suggest } from '#base/suggest.ts'
import { nearlyFull } from '#etcd/quota.ts'
import type { Cause } from '../../cause.ts'
import { rate } from '../../facts.ts'
import { writerText } from '../../load.ts'
import { ranked, ratio } from '../../numbers.ts'
import type { RecordedWriter } from '../../recording.ts'
import { diskSpaceText } from '../../signs/space.ts'
import { msText, numberText } from '../../wording.ts'

/**
 * Finds keys that fill the database, or will fill it soon at the rate of the sample (ten seconds of measurement). This
 * can raise the alarm NOSPACE (`fillsQuota`), but explains no slow request and no election (`isLatent`).
 */
export const keyLeak: Cause = {
  finding: 'key-leak',
  isLatent: true,
  fillsQuota: true,
  explainedBy: ['write-flood', 'leases-renewed', 'compaction-stopped'],
  find(facts) {
    const { newest, recording } = facts
    if (newest?.after === undefined) return []
    const { keys, inUseBytes, quotaBytes } = newest.after.figures
    const keysPerS = rate(newest, 'keys')
    // If the keys grow now, look at the WAL's writes during the sample. Otherwise, look at those before it.
    const writers = (keysPerS >= 1 ? recording.wal?.now : recording.wal?.earlier) ?? []
    // Keys with a lease vanish by themselves.
    const lastingKeys = ({ distinctKeys, leased, deletes }: RecordedWriter): number => distinctKeys - leased - deletes
    const top = ranked(writers, lastingKeys).find((writer) => lastingKeys(writer) > writer.puts / 2)
    // A key takes the average size of a put, and an estimated 100 bytes of overhead.
    const secondsUntilFull =
      top === undefined || keysPerS < 1
        ? Infinity
        : (quotaBytes - inUseBytes) / (keysPerS * (100 + top.bytes / top.puts))
    // A sample of ten seconds says little, so a small database must grow much faster than a large one to be reported.
    // The number of keys is ignored for Kubernetes, where each rollout adds keys for a moment.
    const hasMany = keys >= 10_000 && top?.prefix.startsWith('/registry/') !== true
    const isGrowing = quotaBytes > 0 && secondsUntilFull < (hasMany || inUseBytes > quotaBytes / 4 ? 86_400 : 3600)
    const isFull = ratio(inUseBytes, quotaBytes) >= (recording.isOutOfSpace ? 0.5 : nearlyFull)
    if (!isGrowing && !isFull) return []
    const evidence = [
      `the cluster has ${numberText(keys)} keys${keysPerS >= 1 ? `, and gains ${numberText(keysPerS)} a second` : ''}`,
      diskSpaceText(facts, newest.after.figures),
      isGrowing &&
        secondsUntilFull > 0 &&
        `if that rate lasts, the database is full in ${msText(1000 * secondsUntilFull)}`,
    ]
    const message = `keys pile up${top ? `: ${writerText(top, 'adds them')}` : ''}`
    return [{ span: facts.now, hosts: [], certainty: 'likely', message, evidence }]
  },
  next: () => [
    `let that client delete its keys or give them a lease; for the largest prefixes: ${suggest`space --keys`}`,
  ],
}
