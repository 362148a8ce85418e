import { suggest } from '#base/suggest.ts'
import { notableBytes } from '#etcd/quota.ts'
import type { Cause } from '../../cause.ts'
import { diskSpaceText } from '../../signs/space.ts'

export const freePages: Cause = {
  finding: 'free-pages',
  isLatent: true,
  fillsQuota: true,
  find(facts) {
    const bloated = facts.hosts.flatMap(({ name, after }) => {
      if (after === undefined) return []
      const { sizeBytes, inUseBytes, quotaBytes } = after.figures
      const freeBytes = sizeBytes - inUseBytes
      return inUseBytes > 0 && freeBytes > Math.max(inUseBytes, notableBytes(quotaBytes || Infinity))
        ? [{ name, ...after }]
        : []
    })
    if (bloated.length === 0) return []
    const hosts = bloated.map(({ name }) => name)
    const evidence = bloated.map(({ name, figures }) => `on ${name}, ${diskSpaceText(facts, figures)}`)
    const message = 'the database file is mostly free pages, which count for the quota'
    return [{ span: facts.now, hosts, certainty: 'certain', message, evidence }]
  },
  next: () => [`defragment one member at a time: ${suggest`space --reclaim`}`],
}
