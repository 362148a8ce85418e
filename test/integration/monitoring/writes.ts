import { setTimeout as sleep } from 'node:timers/promises'

import { openGateway } from '../support/gateway.ts'
import type { Site } from '../support/site.ts'

/** Writes about 30 times a second through node1 during the work. Writes may fail. */
export async function whileWriting<T>(site: Site, work: () => Promise<T>): Promise<T> {
  const post = await openGateway(site)
  const over = new AbortController()
  const writing = (async () => {
    while (!over.signal.aborted) await Promise.all([post('kv/put', { key: 'a2V5' }).catch(() => {}), sleep(30)])
  })()
  try {
    return await work()
  } finally {
    over.abort()
    await writing
  }
}
