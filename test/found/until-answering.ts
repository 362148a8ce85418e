import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

import { etcdApi } from '../instruments/etcd-api.ts'
import { LabError } from '../lab/process.ts'
import type { UnmanagedCluster } from './found.ts'

/** Waits until each member answers a linearizable read, which needs a leader. */
export async function untilAnswering({ endpoints, tls }: UnmanagedCluster, timeoutMs = 60_000): Promise<void> {
  const identity = tls && {
    ca: readFileSync(tls.ca, 'utf8'),
    cert: readFileSync(tls.cert, 'utf8'),
    key: readFileSync(tls.key, 'utf8'),
  }
  const deadline = Date.now() + timeoutMs
  await Promise.all(
    endpoints.map(async (url) => {
      for (;;) {
        const api = etcdApi(url, identity)
        try {
          await api.range('found', {}, 1000)
          return
        } catch (error) {
          if (Date.now() > deadline) throw new LabError(`${url} does not answer: ${String(error)}`)
          await sleep(200)
        } finally {
          api.close()
        }
      }
    }),
  )
}
