import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'

import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'

import { openWeb } from '#binaries/download.ts'
import { proxyVariables } from '#etcd/settings/proxies.ts'
import { failure } from '../../unit/binaries/failure.ts'
import { release, serve, temporaryFolder } from '../../unit/binaries/fakes.ts'

// These tests really wait: undici has a clock of its own, which ticks twice a second.

const tarball = release('3.6.18')

beforeEach(() => {
  for (const name of proxyVariables) vi.stubEnv(name, undefined)
})
afterEach(() => vi.unstubAllEnvs())

async function download(origin: string, stallMs: number): Promise<Buffer> {
  const web = await openWeb(new AbortController().signal, stallMs)
  onTestFinished(() => web.close())
  const path = join(await temporaryFolder(), 'file')
  await web.save(`${origin}/etcd.tar.gz`, path, () => {})
  return readFile(path)
}

test('a download fails if the server stops sending', async () => {
  const { origin } = await serve((_, response) => {
    response.writeHead(200, { 'content-length': tarball.length }).write(tarball.subarray(0, 100))
  })
  expect((await failure(download(origin, 150))).answered).toBe('no data for 0.15 s')
})

test('a download fails if the server never answers', async () => {
  const { origin } = await serve(() => {})
  expect((await failure(download(origin, 150))).answered).toBe('no data for 0.15 s')
})

test.each(['http', 'socks5'])('a download fails if a proxy for %s never opens the tunnel', async (scheme) => {
  const proxy = createServer((socket) => socket.on('error', () => {}).resume())
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void proxy.close())
  vi.stubEnv('https_proxy', `${scheme}://127.0.0.1:${(proxy.address() as AddressInfo).port}`)
  expect(await failure(download('https://mirror.invalid', 150))).toMatchObject({ code: 'download-failed' })
})

test('a download from a slow server succeeds, although it takes longer than the limit', async () => {
  const { origin } = await serve((_, response) => {
    void (async () => {
      for (const byte of tarball.subarray(0, 30)) {
        response.write(Buffer.of(byte))
        await setTimeout(100)
      }
      response.end(tarball.subarray(30))
    })()
  })
  expect(await download(origin, 1500)).toEqual(tarball)
})
