import { suggest } from '#base/suggest.ts'
import { notableBytes } from '#etcd/quota.ts'
import { historyGrows } from '#features/status/api.ts'
import type { Cause } from '../../cause.ts'
import type { DiagnosisFacts } from '../../facts.ts'
import { writerText } from '../../load.ts'
import { ratio } from '../../numbers.ts'
import { diskSpaceText } from '../../signs/space.ts'
import { amountOf, numberText } from '../../wording.ts'

/**
 * Finds old revisions that pile up, because nothing compacts them, or because that happens too late. This can raise the
 * alarm NOSPACE (`fillsQuota`), but explains no slow request and no election (`isLatent`).
 */
export const compactionStopped: Cause = {
  finding: 'compaction-stopped',
  isLatent: true,
  fillsQuota: true,
  explainedBy: ['write-flood'],
  find(facts) {
    const figures = facts.newest?.after?.figures
    if (figures === undefined) return []
    const { revision, compacted, compactedAtS, keys, inUseBytes, quotaBytes } = figures
    const history = { revisions: revision - compacted, keys, compactedAtMs: 1000 * compactedAtS }
    // A restart loses the time of the last compaction, and kube-apiserver compacts only every 5 minutes.
    const isYoung = facts.now.toMs - 1000 * figures.startedAtS < 900_000
    // In a new cluster, a client may yet begin to compact. While the database is small, there is time to wait for that.
    const isSmall = inUseBytes < notableBytes(quotaBytes) / 4
    const mayCompact = facts.recording.compactsItself || (isYoung && (compacted > 0 || isKubernetes(facts) || isSmall))
    const hasStopped =
      !mayCompact && historyGrows({ history, dbSizeInUseBytes: inUseBytes, quotaBytes }, facts.now.toMs)
    const fillsQuota = history.revisions > 2 * keys && ratio(inUseBytes, quotaBytes) >= 0.5
    if (!hasStopped && !fillsQuota) return []
    const { wal, isOutOfSpace } = facts.recording
    // Name the largest writer in the WAL. With the alarm NOSPACE nothing is written any more, so use the earlier
    // writes.
    const [top] = (isOutOfSpace ? wal?.earlier : wal?.now) ?? []
    const evidence = [
      `etcd keeps ${numberText(history.revisions)} revisions for ${amountOf(keys, 'key')}`,
      compacted > 0 ? `the last compaction reached revision ${compacted} of ${revision}` : 'it was never compacted',
      diskSpaceText(facts, figures),
      top && `lately, ${writerText(top, 'has written most')}`,
    ]
    const message = `old revisions pile up, because they are ${hasStopped ? 'not compacted' : 'compacted too late'}`
    return [{ span: facts.now, hosts: [], certainty: 'likely', message, evidence }]
  },
  next: () => [
    `to free the space now: ${suggest`space --reclaim`}`,
    `set a short 'auto-compaction-retention', such as '1h', in the settings of the inventory, then run ${suggest`up`}`,
  ],
}

function isKubernetes({ recording: { wal } }: DiagnosisFacts): boolean {
  return wal?.now.some(({ prefix }) => prefix.startsWith('/registry/')) === true
}
