import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import type { TLSSocket } from 'node:tls'

import { request } from '#observe/http-request.ts'

/**
 * Sends `GET /version`, and returns the HTTP status. With TLS 1.3, a member rejects our certificate only after the
 * handshake, so only an answer proves that it was accepted.
 */
export async function askVersion(secure: TLSSocket, signal: AbortSignal): Promise<number | undefined> {
  const asked = request({ createConnection: () => secure, path: '/version', headers: { host: 'member' }, signal })
  asked.end()
  const [answer] = (await once(asked, 'response')) as [IncomingMessage]
  answer.resume()
  return answer.statusCode
}
