import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer as createProxy } from 'node:http'
import { constants, createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2'
import { connect, type AddressInfo, type Server, type Socket } from 'node:net'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'

import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'

import { getBinaries } from '#binaries/get.ts'
import type { KeyPair } from '#pki/ca.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { sansOf } from '#pki/sans.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { failure } from '../../unit/binaries/failure.ts'
import { amd64, elf, release, sha256, temporaryFolder } from '../../unit/binaries/fakes.ts'
import { leafRequest, sampleCa } from '../../unit/pki/samples.ts'

// GitHub answers over HTTP/2, and redirects each file of a release to a signed URL at another origin.

const version = usualRelease
const file = `etcd-v${version}-linux-amd64.tar.gz`
const signature = '?sig=a%2Bb%3D&expires=1'
// The tarball must exceed the window of HTTP/2's flow control, as a real one does.
const filling = randomBytes(1_000_000).toString('base64')
const tarball = release(version, amd64, filling)
const files: Record<string, Buffer | string> = { [`/${file}`]: tarball, '/SHA256SUMS': `${sha256(tarball)}  ${file}\n` }

type Listener = (request: Http2ServerRequest, response: Http2ServerResponse) => void

let leaf: KeyPair
beforeAll(async () => {
  const ca = await sampleCa()
  const names = sansOf(['127.0.0.1', 'releases.invalid', 'assets.invalid'])
  leaf = await makeLeaf(ca, leafRequest({ kind: 'server', notBefore: new Date(Date.now() - 86_400_000), ...names }))
  const trusted = getCACertificates('default')
  setDefaultCACertificates([ca.certificate.pem])
  return () => setDefaultCACertificates(trusted)
})

test('a download follows the redirect with its signature, and sends the login only to the first origin', async () => {
  const assets = await serveHttp2(sendFile)
  const releases = await redirectTo(`127.0.0.1:${assets.port}`)
  await expectDownload(`me:secret@127.0.0.1:${releases.port}`)
  const login = `Basic ${btoa('me:secret')}`
  expect(releases.requests).toEqual(['/SHA256SUMS', `/${file}`].map((url) => ({ url, login })))
  expect(assets.requests).toEqual(['/SHA256SUMS', `/${file}`].map((path) => ({ url: `${path}${signature}` })))
})

test('both origins are reached through the tunnels of a proxy', async () => {
  const assets = `assets.invalid:${(await serveHttp2(sendFile)).port}`
  const releases = `releases.invalid:${(await redirectTo(assets)).port}`
  const tunnels = new Set<string | undefined>()
  const proxy = createProxy().on('connect', ({ url }, client) => {
    tunnels.add(url)
    const upstream = connect(Number(url?.split(':')[1]), '127.0.0.1', () => {
      client.write('HTTP/1.1 200 OK\r\n\r\n')
      upstream.pipe(client).pipe(upstream)
    })
    for (const socket of [upstream, client]) socket.on('error', () => {})
  })
  vi.stubEnv('https_proxy', `http://127.0.0.1:${await listen(proxy)}`)
  vi.stubEnv('no_proxy', 'other.invalid')
  onTestFinished(() => void vi.unstubAllEnvs())
  await expectDownload(releases)
  expect([...tunnels]).toEqual([releases, assets])
})

test.for<[string, (response: Http2ServerResponse) => void]>([
  ['resets the stream', ({ stream }) => stream.close(constants.NGHTTP2_INTERNAL_ERROR)],
  ['closes the connection', ({ stream }) => stream.session?.destroy()],
])('the error names the download if the second origin %s halfway', async ([, interrupt]) => {
  const assets = await serveHttp2((request, response) => {
    if (!request.url.includes(file)) return sendFile(request, response)
    response.writeHead(200, { 'content-length': tarball.length })
    response.write(tarball.subarray(0, tarball.length / 2), () => interrupt(response))
  })
  const releases = `127.0.0.1:${(await redirectTo(`127.0.0.1:${assets.port}`)).port}`
  const error = await failure(download(releases))
  expect(error.tried).toContain(`GET https://${releases}/${file}`)
  expect(error.code).not.toBe('checksum-mismatch')
})

async function download(authority: string) {
  const source = { kind: 'mirror', url: `https://${authority}/{file}` } as const
  const { signal } = new AbortController()
  return getBinaries({ source, version, arch: 'amd64', signal, cacheDir: await temporaryFolder() })
}

async function expectDownload(authority: string): Promise<void> {
  const binaries = await download(authority)
  if (binaries.kind !== 'files') throw new Error('the download has no files')
  expect(sha256(await readFile(binaries.files.etcd.path))).toBe(sha256(elf(amd64, `etcd${filling}`, version)))
}

function sendFile({ url }: Http2ServerRequest, response: Http2ServerResponse): void {
  const content = files[url.replace(signature, '')]
  if (content === undefined) response.writeHead(404).end()
  else response.writeHead(200, { 'content-length': content.length }).end(content)
}

function redirectTo(authority: string): ReturnType<typeof serveHttp2> {
  return serveHttp2(({ url }, response) => {
    response.writeHead(302, { location: `https://${authority}${url}${signature}`, 'content-length': 0 }).end()
  })
}

/** The server refuses HTTP/1.1, so a download cannot pass by falling back to it. */
async function serveHttp2(listener: Listener): Promise<{ port: number; requests: object[] }> {
  const requests: object[] = []
  const server = createSecureServer({ cert: leaf.certificate.pem, key: leaf.key.reveal() }, (request, response) => {
    requests.push({ url: request.url, login: request.headers.authorization })
    listener(request, response)
  })
  return { port: await listen(server), requests }
}

async function listen(server: Server): Promise<number> {
  const sockets: Socket[] = []
  server.on('connection', (socket) => sockets.push(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return (server.address() as AddressInfo).port
}
