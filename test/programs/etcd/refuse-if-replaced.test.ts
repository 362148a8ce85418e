import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer, type AddressInfo, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { createServer as createTlsServer } from 'node:tls'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { replacedCheckScript, replacedMessage } from '#deployed/service/replaced-check.ts'
import { bundleOf } from '#pki/certificate.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { proofCertificates, replacementProof } from '#pki/replacement-proof.ts'
import { sansOf } from '#pki/sans.ts'
import { mustRun, run } from '../../lab/process.ts'
import { cachedReleases } from '../../lab/releases/prepare.ts'
import { leafRequest, sampleCa } from '../../unit/pki/samples.ts'

// The check depends on what etcdctl prints, so it runs with that of each release.

describe.runIf(process.platform === 'linux').for(cachedReleases())('with etcdctl $version', ({ tarball }) => {
  let folder: string
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'refuse-if-replaced-'))
    await mustRun('tar', ['-C', folder, '--strip-components=1', '-xzf', tarball, '--wildcards', '*/etcdctl'])
    writeFileSync(join(folder, 'check.sh'), replacedCheckScript)
  }, 60_000)
  afterAll(() => rmSync(folder, { recursive: true }))

  /** A host whose member has data. Returns the function that runs the check. */
  function newHost() {
    const data = mkdtempSync(join(folder, 'data-'))
    mkdirSync(join(data, 'member'))
    const refusal = join(data, 'replaced')
    return async (peers: readonly string[], { token = 'old', etcdctl = join(folder, 'etcdctl') } = {}) => {
      const env = {
        PATH: process.env['PATH'] ?? '',
        ETCD_NAME: 'own',
        ETCD_DATA_DIR: data,
        ETCD_INITIAL_CLUSTER: ['own=https://127.0.0.1:1', ...peers.map((url, at) => `peer${at}=${url}`)].join(','),
        ETCD_INITIAL_CLUSTER_TOKEN: token,
      }
      const { code, stderr } = await run('sh', [join(folder, 'check.sh'), etcdctl, refusal], { env })
      return { code, stderr, isRemembered: existsSync(refusal) }
    }
  }
  const starts = { code: 0, stderr: '', isRemembered: false }

  test.for(['ecdsa-p256', 'rsa-2048'] as const)('a member refuses if one peer shows its proof (%s)', async (key) => {
    const peers = [await peerShowing([]), await peerShowing(['newer', 'old', 'older'], key), await closedPort()]
    const { code, stderr } = await newHost()(peers)
    expect(code).toBe(78)
    expect(stderr).toContain(replacedMessage)
  })

  test('it waits for a slow peer, whose certificate has another address than those of the others', async () => {
    const slow = new URL(await peerShowing(['old'], 'ecdsa-p256', '127.0.0.2'))
    const relay = createServer({ pauseOnConnect: true }, (socket) => {
      setTimeout(() => pipeline(socket, connect(Number(slow.port), slow.hostname), socket, () => {}), 300)
    })
    expect(await newHost()([await peerShowing([]), await listen(relay, '127.0.0.2')])).toMatchObject({ code: 78 })
  })

  test('it ends as soon as each peer has answered, before etcdctl tries again', async () => {
    let connections = 0
    const closing = createServer((socket) => {
      connections++
      socket.destroy()
    })
    expect(await newHost()([await listen(closing), await peerShowing([]), await closedPort()])).toEqual(starts)
    expect(connections).toBe(1)
  })

  test('a refusal lasts without the peer, until the host has another token', async () => {
    const check = newHost()
    await check([await peerShowing(['old'])])
    expect(await check([])).toMatchObject({ code: 78 })
    expect(await check([await peerShowing(['old'])], { token: 'new' })).toMatchObject({ code: 0, stderr: '' })
  })

  test('it starts beside other clusters, other proofs, closed ports, silence and other protocols', async () => {
    const silent = await listen(createServer((socket) => socket.resume().on('error', () => {})))
    const http = await listen(createServer((socket) => socket.on('error', () => {}).end('HTTP/1.1 400 Bad\r\n\r\n')))
    const peers = [await peerShowing([]), await peerShowing(['other']), await closedPort(), silent, http]
    expect(await newHost()(peers)).toEqual(starts)
  })

  test('it starts without etcdctl, and without a token', async () => {
    const peers = [await peerShowing(['old', ''])]
    expect(await newHost()(peers, { etcdctl: join(folder, 'missing') })).toEqual(starts)
    expect(await newHost()(peers, { token: '' })).toEqual(starts)
  })
})

/** A peer port with the proofs of the clusters that had these tokens. It admits no client. */
async function peerShowing(
  tokens: readonly string[],
  key: 'ecdsa-p256' | 'rsa-2048' = 'ecdsa-p256',
  address = '127.0.0.1',
): Promise<string> {
  const ca = await sampleCa(1, { key })
  const leaf = await makeLeaf(ca, leafRequest({ kind: 'peer', ...sansOf([address]) }))
  const cert = bundleOf([leaf.certificate, ...proofCertificates(ca.certificate, tokens.map(replacementProof))])
  return listen(createTlsServer({ cert, key: leaf.key.reveal(), requestCert: true }), address)
}

async function listen(server: Server, address = '127.0.0.1'): Promise<string> {
  await once(server.listen(0, address), 'listening')
  onTestFinished(() => void server.close())
  return `https://${address}:${(server.address() as AddressInfo).port}`
}

async function closedPort(): Promise<string> {
  const server = createServer()
  const url = await listen(server)
  await once(server.close(), 'close')
  return url
}
