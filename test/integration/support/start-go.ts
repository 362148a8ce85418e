import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished } from 'vitest'

import { startGoClient, type GoClient } from '../../go-client/client.ts'
import { loadClients } from './cluster.ts'
import type { Site } from './site.ts'

/** Runs etcd's Go client against all members until the test ends, with locks, watches and 10 requests a second. */
export async function startGo(site: Site): Promise<GoClient> {
  const { endpoints, tls } = await loadClients(site)
  const files = Object.entries(tls ?? {}).map(([name, pem]): [string, string] => {
    const path = join(site.folder, `go-${name}.pem`)
    writeFileSync(path, String(pem), { mode: 0o600 })
    return [name, path]
  })
  const urls = endpoints.map(({ url }) => url).join(',')
  const client = await startGoClient({ endpoints: urls, ...Object.fromEntries(files), ttl: 15, rate: 10 })
  onTestFinished(() => client.stop())
  await expect
    .poll(() => client.events.filter(({ what }) => what === 'answered').length, { timeout: 60_000 })
    .toBeGreaterThan(20)
  return client
}
