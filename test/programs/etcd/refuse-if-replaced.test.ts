import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createServer as createTlsServer } from 'node:tls'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { replacedCheckScript, replacedMessage } from '#deployed/service/replaced-check.ts'
import { bundleOf } from '#pki/certificate.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { proofCertificates, replacementProof } from '#pki/replacement-proof.ts'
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
    expect(stderr).toContain(`${replacedMessage}, as peer1 `)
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
async function peerShowing(tokens: readonly string[], key: 'ecdsa-p256' | 'rsa-2048' = 'ecdsa-p256'): Promise<string> {
  const ca = await sampleCa(1, { key })
  const leaf = await makeLeaf(ca, leafRequest({ kind: 'peer' }))
  const cert = bundleOf([leaf.certificate, ...proofCertificates(ca.certificate, tokens.map(replacementProof))])
  return listen(createTlsServer({ cert, key: leaf.key.reveal(), requestCert: true }))
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function closedPort(): Promise<string> {
  const server = createServer()
  const url = await listen(server)
  await once(server.close(), 'close')
  return url
}
