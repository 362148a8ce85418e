import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'

import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'

import { openWeb } from '#binaries/download.ts'
import { proxyVariables } from '#etcd/settings/proxies.ts'
import { failure } from './failure.ts'
import { closedServer, serve, serveFiles } from './fakes.ts'

// The proxies answer for mirror.invalid themselves.
beforeEach(() => {
  for (const name of proxyVariables) vi.stubEnv(name, undefined)
})
afterEach(() => vi.unstubAllEnvs())

async function download(url: string): Promise<string | undefined> {
  const web = await openWeb(new AbortController().signal)
  onTestFinished(() => web.close())
  return web.text(url, { absenceIsFine: false })
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a proxy without a scheme is used, but not for a redirect to loopback', async () => {
  const local = await serveFiles({ '/sums': 'abc' })
  const proxy = await serve((_, response) => response.writeHead(302, { location: `${local.origin}/sums` }).end())
  vi.stubEnv('http_proxy', proxy.origin.replace('http://', ''))
  expect(await download('http://mirror.invalid/sums')).toBe('abc')
  expect([proxy.asked, local.asked]).toEqual([['http://mirror.invalid/sums'], ['/sums']])
})

test('a SOCKS5 proxy gets the login and the name of the server', async () => {
  const received: string[] = []
  const [needsLogin, loggedIn, connected] = ['\x05\x02', '\x01\x00', `\x05\x00\x00\x01${'\x00'.repeat(6)}`]
  const answers = [needsLogin, loggedIn, connected, 'HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\nabc']
  const proxy = createServer((socket) => {
    socket.on('error', () => {})
    socket.on('data', (data) => socket.write(answers[received.push(data.toString('latin1')) - 1] ?? ''))
  })
  vi.stubEnv('all_proxy', `socks5h://ana:p%40ss@${await listen(proxy)}`)
  expect(await download('http://mirror.invalid/sums')).toBe('abc')
  expect(received.slice(1, 3)).toEqual(['\x01\x03ana\x04p@ss', '\x05\x01\x00\x03\x0emirror.invalid\x00\x50'])
})

test('an error names the proxy and its variable, but not its login', async () => {
  const closed = await closedServer()
  vi.stubEnv('HTTPS_PROXY', `http://ana:pass@${closed}`)
  const error = await failure(download('https://mirror.invalid/sums'))
  expect(error.tried).toBe(`GET https://mirror.invalid/sums through the proxy http://${closed} (HTTPS_PROXY)`)
  expect(error.answered).toContain('ECONNREFUSED')
  expect(error.next.join()).toContain('Check the proxy in HTTPS_PROXY')
})

test('an error of a direct connection names no proxy', async () => {
  const closed = await closedServer()
  vi.stubEnv('http_proxy', `http://${await closedServer()}`)
  expect((await failure(download(`http://${closed}/sums`))).tried).toBe(`GET http://${closed}/sums`)
})

test.each(['http', 'https'])('a proxy that requires a login for %s has its own error code', async (scheme) => {
  const proxy = createHttpServer((_, response) => response.writeHead(407).end())
  proxy.on('connect', (_, socket: Socket) => socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n'))
  const address = await listen(proxy)
  vi.stubEnv(`${scheme}_proxy`, `http://${address}`)
  expect(await failure(download(`${scheme}://mirror.invalid/sums`))).toMatchObject({
    code: 'proxy-login-needed',
    next: [`Add or correct the login: ${scheme}_proxy=http://user:password@${address}`],
  })
})
