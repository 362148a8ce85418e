import { suggest } from '#base/suggest.ts'
import { nearlyFull } from '#etcd/quota.ts'
import type { Cause } from '../../cause.ts'
import { rate } from '../../facts.ts'
import { writerText } from '../../load.ts'
import { ranked, ratio } from '../../numbers.ts'
import type { Writer } from '../../recording.ts'
import { spaceText } from '../../signs/space.ts'
import { msText, numberText } from '../../wording.ts'

export const keyLeak: Cause = {
  finding: 'key-leak',
  isLatent: true,
  fillsQuota: true,
  victimOf: ['write-flood', 'leases-renewed', 'compaction-stopped'],
  find(facts) {
    const { newest, recording } = facts
    if (newest?.after === undefined) return []
    const { keys, inUseBytes, quotaBytes } = newest.after.figures
    const keysPerS = rate(newest, 'keys')
    const writers = (keysPerS >= 1 ? recording.wal?.now : recording.wal?.earlier) ?? []
    // Keys with a lease vanish by themselves.
    const kept = ({ distinctKeys, leased, deletes }: Writer): number => distinctKeys - leased - deletes
    const top = ranked(writers, kept).find((writer) => kept(writer) > writer.puts / 2)
    const leftS =
      top === undefined || keysPerS < 1
        ? Infinity
        : (quotaBytes - inUseBytes) / (keysPerS * (100 + top.bytes / top.puts))
    // Ten seconds say little, so a small database must grow much faster than a large one.
    // In Kubernetes, each rollout adds keys for a moment.
    const hasMany = keys >= 10_000 && top?.prefix.startsWith('/registry/') !== true
    const isGrowing = quotaBytes > 0 && leftS < (hasMany || inUseBytes > quotaBytes / 4 ? 86_400 : 3600)
    const isFull = ratio(inUseBytes, quotaBytes) >= (recording.isOutOfSpace ? 0.5 : nearlyFull)
    if (!isGrowing && !isFull) return []
    const evidence = [
      `the cluster has ${numberText(keys)} keys${keysPerS >= 1 ? `, and gains ${numberText(keysPerS)} a second` : ''}`,
      spaceText(facts, newest.after.figures),
      isGrowing && leftS > 0 && `if that rate lasts, the database is full in ${msText(1000 * leftS)}`,
    ]
    const message = `keys pile up${top ? `: ${writerText(top, 'adds them')}` : ''}`
    return [{ span: facts.now, hosts: [], certainty: 'likely', message, evidence }]
  },
  next: () => [
    `let that client delete its keys or give them a lease; for the largest prefixes: ${suggest`space --keys`}`,
  ],
}
