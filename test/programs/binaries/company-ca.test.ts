import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer as createProxy } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'

import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { socketAddressText } from '#base/place-text.ts'
import type { KeyPair } from '#pki/ca.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { sansOf } from '#pki/sans.ts'
import { temporaryFolder } from '../../unit/binaries/fakes.ts'
import { leafRequest, sampleCa } from '../../unit/pki/samples.ts'

let ca: KeyPair
let leaf: KeyPair
beforeAll(async () => {
  ca = await sampleCa()
  leaf = await makeLeaf(
    ca,
    leafRequest({
      kind: 'server',
      notBefore: new Date(Date.now() - 86_400_000),
      ...sansOf(['127.0.0.1', '::1', 'mirror.invalid']),
    }),
  )
})

/** A mirror with a certificate of the company's own CA. */
async function mirror(address = '127.0.0.1', { certificate, key } = leaf): Promise<string> {
  const server = createServer({ cert: certificate.pem, key: key.reveal() }, (_, response) =>
    response.end('sums'),
  ).listen(0, address)
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  return `https://${socketAddressText(server.address() as AddressInfo)}/SHA256SUMS`
}

/** Downloads in a new process with these variables, because Node.js reads them only at its start. */
async function fetched(url: string, env: Record<string, string>): Promise<string> {
  const script = `
    import { openWeb } from '${new URL('../../../src/binaries/download.ts', import.meta.url).href}'
    const web = await openWeb(new AbortController().signal)
    const result = await web.text('${url}', { absenceIsFine: false }).catch((error) => [error.answered, ...error.next].join(' '))
    console.log(result)
    await web.close()`
  const { PATH = '' } = process.env
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], { env: { PATH, ...env } })
  return (await text(child.stdout)).trim()
}

async function caFile(): Promise<string> {
  const file = join(await temporaryFolder(), 'ca.pem')
  await writeFile(file, ca.certificate.pem)
  return file
}

describe("a company's own CA", () => {
  test('is trusted if it is in the machine’s trust store or in NODE_EXTRA_CA_CERTS', async () => {
    const url = await mirror()
    expect(await fetched(url, { SSL_CERT_FILE: await caFile() })).toBe('sums')
    expect(await fetched(url, { NODE_EXTRA_CA_CERTS: await caFile() })).toBe('sums')
  })

  test('leads to an error that explains how to trust it, if it is unknown', async () => {
    expect(await fetched(await mirror(), {})).toMatch(/NODE_EXTRA_CA_CERTS/)
  })
})

test('a mirror at an IPv6 address needs that address in its certificate', async () => {
  const env = { SSL_CERT_FILE: await caFile() }
  expect(await fetched(await mirror('::1'), env)).toBe('sums')
  const notBefore = new Date(Date.now() - 86_400_000)
  const other = await makeLeaf(ca, leafRequest({ kind: 'server', notBefore, ...sansOf(['fd00::1']) }))
  expect(await fetched(await mirror('::1', other), env)).toMatch(/does not match/)
})

test('downloads use a tunnel through HTTPS_PROXY, except to loopback', async () => {
  const asked: string[] = []
  const proxy = createProxy().listen(0, '127.0.0.1')
  proxy.on('connect', (request, client) => {
    asked.push(`CONNECT ${request.url}`)
    const [, port] = (request.url ?? '').split(':')
    const upstream = connect(Number(port), '127.0.0.1', () => {
      client.write('HTTP/1.1 200 OK\r\n\r\n')
      upstream.pipe(client).pipe(upstream)
    })
    for (const socket of [upstream, client]) socket.on('error', () => {})
  })
  await once(proxy, 'listening')
  onTestFinished(() => {
    proxy.closeAllConnections()
    proxy.close()
  })
  const url = await mirror()
  const env = {
    HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    SSL_CERT_FILE: await caFile(),
  }
  expect(await fetched(url.replace('127.0.0.1', 'mirror.invalid'), env)).toBe('sums')
  expect(asked).toEqual([`CONNECT mirror.invalid:${new URL(url).port}`])
  expect(await fetched(url, env)).toBe('sums')
  expect(asked).toHaveLength(1)
})
