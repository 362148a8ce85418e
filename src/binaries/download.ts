import { createHash } from 'node:crypto'
import { open } from 'node:fs/promises'

import type { Dispatcher } from 'undici'

import { DeployError } from '#base/errors.ts'
import { decodeLoosely } from '#base/text-file.ts'
import { openDispatchers } from './dispatchers.ts'
import { badAnswer, noAnswer, shownUrl, type DownloadAttempt } from './download-errors.ts'
import { proxyFor } from './proxy.ts'

/** Downloads small texts and large files, through the proxy in the environment variables. */
export interface Web {
  /** Resolves to undefined if the server does not have the file and `absenceIsFine` is set. */
  text(url: string, options: { absenceIsFine: boolean }): Promise<string | undefined>
  /** Downloads a gzip file to `path`, which must not exist yet. */
  save(
    url: string,
    path: string,
    onProgress: (done: number, total: number | undefined) => void,
  ): Promise<{ sha256: string; size: number }>
  /** Returns the URL without secrets. */
  shown(url: string): string
  close(): Promise<void>
}

const maxTextBytes = 1024 * 1024
const maxRedirects = 5
const gzipFirstByte = 0x1f

/** `stallMs` is the longest time without new data from the server. */
export async function openWeb(signal: AbortSignal, stallMs = 30_000): Promise<Web> {
  const { errors, request } = await import('undici')
  const dispatchers = await openDispatchers(stallMs)

  async function get<T>(
    url: string,
    read: (answer: Dispatcher.ResponseData, attempt: DownloadAttempt) => Promise<T>,
  ): Promise<T> {
    const attempt: DownloadAttempt = { url }
    try {
      return await read(await follow(attempt, url), attempt)
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof DeployError || isAboutTheDisk(error)) throw error
      const isStalled = error instanceof errors.HeadersTimeoutError || error instanceof errors.BodyTimeoutError
      throw noAnswer(attempt, isStalled ? `no data for ${stallMs / 1000} s` : error)
    }
  }

  async function follow(attempt: DownloadAttempt, url: string, redirects = 0): Promise<Dispatcher.ResponseData> {
    const target = new URL(url)
    const headers: Record<string, string> = { 'user-agent': 'etcd-deploy', accept: '*/*' }
    if (target.username !== '') headers.authorization = basicAuth(target)
    attempt.proxy = proxyFor(target, process.env)
    const dispatcher = dispatchers.through(attempt.proxy)
    const answer = await request(target, { dispatcher, signal, headers, headersTimeout: stallMs, bodyTimeout: stallMs })
    const { location } = answer.headers
    if (answer.statusCode < 300 || answer.statusCode >= 400 || typeof location !== 'string') return answer
    await answer.body.dump()
    const next = new URL(location, target)
    if (redirects === maxRedirects) throw badAnswer(attempt, answer, `more than ${maxRedirects} redirects`)
    // Never switch from https to http: an attacker could then replace both the file and its checksum.
    if (next.protocol !== 'https:' && next.protocol !== target.protocol)
      throw badAnswer(attempt, answer, `redirected from https to ${shownUrl(next.href)}`)
    return follow(attempt, next.href, redirects + 1)
  }

  return {
    shown: shownUrl,
    close: () => dispatchers.close(),
    text: (url, { absenceIsFine }) =>
      get(url, async (answer, attempt) => {
        if (absenceIsFine && [403, 404, 410].includes(answer.statusCode)) {
          await answer.body.dump()
          return undefined
        }
        if (answer.statusCode !== 200) throw badAnswer(attempt, answer, await readFirstChunk(answer))
        return readText(answer)
      }),
    save: (url, path, onProgress) =>
      get(url, async (answer, attempt) => {
        if (answer.statusCode !== 200) throw badAnswer(attempt, answer, await readFirstChunk(answer))
        const length = Number(answer.headers['content-length'])
        const total = Number.isSafeInteger(length) && length > 0 ? length : undefined
        const hash = createHash('sha256')
        const file = await open(path, 'wx', 0o600)
        let size = 0
        try {
          for await (const chunk of answer.body as AsyncIterable<Buffer>) {
            // Check that this is gzip, because the login page of a proxy or portal also has status 200.
            if (size === 0 && chunk[0] !== gzipFirstByte) throw badAnswer(attempt, answer, chunk.toString('utf8'))
            hash.update(chunk)
            await file.writeFile(chunk)
            size += chunk.length
            onProgress(size, total)
          }
        } finally {
          await file.close()
        }
        return { sha256: hash.digest('hex'), size }
      }),
  }
}

/**
 * Stops reading after `maxTextBytes`. undici's own limit, `maxResponseSize`, does not apply to all connections through
 * proxies.
 */
async function readText(answer: Dispatcher.ResponseData): Promise<string> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of answer.body as AsyncIterable<Buffer>) {
    chunks.push(chunk)
    size += chunk.length
    if (size > maxTextBytes) break
  }
  return decodeLoosely(Buffer.concat(chunks))
}

/** Returns the beginning of an error page for the message. */
async function readFirstChunk(answer: Dispatcher.ResponseData): Promise<string> {
  for await (const chunk of answer.body as AsyncIterable<Buffer>) return chunk.toString('utf8')
  return ''
}

function isAboutTheDisk(error: unknown): boolean {
  return ['ENOSPC', 'EDQUOT', 'EROFS', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')
}

function basicAuth(url: URL): string {
  const login = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`
  return `Basic ${Buffer.from(login).toString('base64')}`
}
