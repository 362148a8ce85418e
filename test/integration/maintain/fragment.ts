import { expect } from 'vitest'

import { hostOutput } from '../../lab/lab.ts'
import { putMegabytes } from '../support/fill-database.ts'

/** With this quota, a few megabytes are worth a defragmentation. */
export const smallQuota = { 'quota-backend-bytes': '64MiB' } as const

/** Leaves files that are mostly free space, as etcd's own compaction does. */
export async function fragment(): Promise<void> {
  await putMegabytes(12, 'history')
  const deleted = JSON.parse(await hostOutput('node1', 'etcdctl del history -w json')) as {
    header: { revision: number }
  }
  await hostOutput('node1', `etcdctl compact --physical ${deleted.header.revision}`)
}

export async function databaseSizes(): Promise<{ dbSize: number; dbSizeInUse: number }[]> {
  const statuses = await hostOutput('node1', 'etcdctl endpoint status --cluster -w json')
  return (JSON.parse(statuses) as { Status: { dbSize: number; dbSizeInUse: number } }[]).map(({ Status }) => Status)
}

/** etcd counts pages as free only after some further commits. */
export async function untilFree(): Promise<void> {
  const mostInUse = async (): Promise<number> => {
    await hostOutput('node1', 'etcdctl put commit again')
    return Math.max(...(await databaseSizes()).map(({ dbSizeInUse }) => dbSizeInUse))
  }
  await expect.poll(mostInUse, { timeout: 60_000, interval: 500 }).toBeLessThan(3e6)
}
