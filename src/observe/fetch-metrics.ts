import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import { gunzipSync } from 'node:zlib'

import { parseMetrics, type MemberMetrics } from '#etcd/metrics.ts'
import { request } from './http-request.ts'

export async function fetchMetrics(socket: Duplex, signal: AbortSignal): Promise<MemberMetrics | undefined> {
  return parseMetrics(await fetchMetricsText(socket, signal))
}

/** Sends `GET /metrics` over an existing connection. Compression makes the answer ten times smaller. */
export async function fetchMetricsText(socket: Duplex, signal: AbortSignal): Promise<string> {
  const asked = request({
    createConnection: () => socket,
    path: '/metrics',
    headers: { host: 'localhost', 'accept-encoding': 'gzip', connection: 'close' },
    signal,
  })
  asked.end()
  const [answer] = (await once(asked, 'response')) as [IncomingMessage]
  // Without TLS, etcd answers so if its whitelist lacks the name in our `host` header.
  if (answer.statusCode === 421)
    throw new Error('/metrics answered with status 421; add localhost to the setting host-whitelist')
  if (answer.statusCode !== 200) throw new Error(`/metrics answered with status ${answer.statusCode}`)
  const body = await readAll(answer)
  return (
    answer.headers['content-encoding'] === 'gzip' ? gunzipSync(body, { maxOutputLength: limitBytes }) : body
  ).toString()
}

const limitBytes = 16 * 2 ** 20

async function readAll(answer: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    size += chunk.length
    if (size > limitBytes) throw new Error('/metrics is too long')
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
