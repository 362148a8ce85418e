import { createHash } from 'node:crypto'
import { open } from 'node:fs/promises'

import type { Dispatcher } from 'undici'

import { DeployError } from '#base/errors.ts'
import { openDispatchers } from './dispatchers.ts'
import { badAnswer, noAnswer, shownUrl, type Attempt } from './download-errors.ts'
import { proxyFor } from './proxy.ts'

/** Downloads small texts and large files, through the proxy in the environment variables. */
export interface Web {
  /** Resolves to undefined if the server does not have the file and `absenceIsFine` is set. */
  text(url: string, options: { absenceIsFine: boolean }): Promise<string | undefined>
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

/** `stallMs` is the longest time without new data from the server. */
export async function openWeb(signal: AbortSignal, stallMs = 30_000): Promise<Web> {
  const { request } = await import('undici')
  const dispatchers = await openDispatchers(stallMs)

  async function get<T>(
    url: string,
    read: (answer: Dispatcher.ResponseData, alive: () => void, attempt: Attempt) => Promise<T>,
  ): Promise<T> {
    const attempt: Attempt = { url }
    const stalled = new AbortController()
    const timer = setTimeout(() => stalled.abort(), stallMs)
    try {
      const answer = await follow(attempt, url, AbortSignal.any([signal, stalled.signal]))
      return await read(answer, () => timer.refresh(), attempt)
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof DeployError || isAboutTheDisk(error)) throw error
      throw noAnswer(attempt, stalled.signal.aborted ? `no data for ${stallMs / 1000} s` : error)
    } finally {
      clearTimeout(timer)
    }
  }

  async function follow(
    attempt: Attempt,
    url: string,
    stop: AbortSignal,
    redirects = 0,
  ): Promise<Dispatcher.ResponseData> {
    const target = new URL(url)
    const headers: Record<string, string> = { 'user-agent': 'etcd-deploy', accept: '*/*' }
    if (target.username !== '') headers.authorization = basicAuth(target)
    attempt.proxy = proxyFor(target, process.env)
    const answer = await request(target, { dispatcher: dispatchers.through(attempt.proxy), signal: stop, headers })
    const { location } = answer.headers
    if (answer.statusCode < 300 || answer.statusCode >= 400 || typeof location !== 'string') return answer
    await answer.body.dump()
    const next = new URL(location, target)
    if (redirects === maxRedirects) throw badAnswer(attempt, answer, `more than ${maxRedirects} redirects`)
    // Never switch from https to http: an attacker could then replace both the file and its checksum.
    if (next.protocol !== 'https:' && next.protocol !== target.protocol)
      throw badAnswer(attempt, answer, `redirected from https to ${shownUrl(next.href)}`)
    return follow(attempt, next.href, stop, redirects + 1)
  }

  return {
    shown: shownUrl,
    close: () => dispatchers.close(),
    text: (url, { absenceIsFine }) =>
      get(url, async (answer, alive, attempt) => {
        if (absenceIsFine && [403, 404, 410].includes(answer.statusCode)) {
          await answer.body.dump()
          return undefined
        }
        if (answer.statusCode !== 200) throw badAnswer(attempt, answer, await beginning(answer))
        return readText(answer, alive)
      }),
    save: (url, path, onProgress) =>
      get(url, async (answer, alive, attempt) => {
        if (answer.statusCode !== 200) throw badAnswer(attempt, answer, await beginning(answer))
        const length = Number(answer.headers['content-length'])
        const total = Number.isSafeInteger(length) && length > 0 ? length : undefined
        const hash = createHash('sha256')
        const file = await open(path, 'wx', 0o600)
        let size = 0
        try {
          for await (const chunk of answer.body as AsyncIterable<Buffer>) {
            // Login pages of proxies and portals have status 200.
            if (size === 0 && chunk[0] !== 0x1f) throw badAnswer(attempt, answer, chunk.toString('utf8'))
            alive()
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

async function readText(answer: Dispatcher.ResponseData, alive: () => void): Promise<string> {
  let text = ''
  for await (const chunk of answer.body as AsyncIterable<Buffer>) {
    alive()
    text += chunk.toString('utf8')
    if (text.length > maxTextBytes) break
  }
  return text
}

/** Returns the beginning of an error page for the message. */
async function beginning(answer: Dispatcher.ResponseData): Promise<string> {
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
