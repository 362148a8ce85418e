import { request } from 'node:https'

import { labHost } from '../../lab/lab.ts'
import { loadClients } from './cluster.ts'
import type { Site } from './site.ts'

/** Returns a function that posts to the JSON gateway of node1, and returns the HTTP status. `ca` replaces the trusted CAs. */
export async function openGateway(
  site: Site,
  ca?: string,
): Promise<(path: string, body: object, timeoutMs?: number) => Promise<number | undefined>> {
  const { tls } = await loadClients(site)
  const version = site.inventory.version.startsWith('3.3.') ? 'v3beta' : 'v3'
  return (path, body, timeoutMs = 20_000) =>
    new Promise((resolve, reject) => {
      const options = { method: 'POST', ...tls, ...(ca && { ca }), signal: AbortSignal.timeout(timeoutMs) }
      const asking = request(`https://${labHost('node1').address}:2379/${version}/${path}`, options, (response) => {
        response.resume().on('close', () => resolve(response.statusCode))
      })
      asking.on('error', reject).end(JSON.stringify(body))
    })
}
