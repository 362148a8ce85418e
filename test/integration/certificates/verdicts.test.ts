import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { bundleOf } from '#pki/certificate.ts'
import { rejectionsOf } from '#pki/checks/verify-leaf.ts'
import { keyPem } from '#pki/keys.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { freePorts } from '../../instruments/loopback-cluster.ts'
import { mustRun } from '../../lab/process.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { leafRequest, sampleCa } from '../../unit/pki/samples.ts'
import { verdictCases, type Path } from '../../unit/pki/verdict-cases.ts'
import { fetchTarball } from '../support/site.ts'
import { cases } from '../support/tier.ts'

// Real etcd on loopback judges each certificate. The cases need no lab.
const folder = mkdtempSync(join(tmpdir(), 'verdicts-etcd-'))
const ca = await sampleCa()
const server = await makeLeaf(ca, leafRequest())
const client = await makeLeaf(ca, leafRequest({ kind: 'client' }))
writeFileSync(join(folder, 'server.crt'), server.certificate.pem)
writeFileSync(join(folder, 'server.key'), server.key.reveal())

let running: { version: string; trusted: string; port: number | undefined; end(): Promise<unknown> } | undefined

afterAll(async () => {
  await running?.end()
  rmSync(folder, { recursive: true })
})

describe.each(
  cases([newestRelease], [labRelease['3.3'], labRelease['3.4'], '3.5.16', labRelease['3.5'], usualRelease]),
)('etcd %s', (version) => {
  let goMinor = 0

  beforeAll(async () => {
    mkdirSync(join(folder, version))
    await mustRun('tar', ['-C', join(folder, version), '--strip-components=1', '-xzf', await fetchTarball(version)])
    goMinor = Number(/Go Version: go1\.(\d+)/.exec(await mustRun(join(folder, version, 'etcd'), ['--version']))?.[1])
  })

  test.each(verdictCases)('%s is %s', async (name, verdict, make) => {
    const path = make()
    const [leaf, ...authorities] = path.map(({ certificate }) => certificate)
    const rejections = rejectionsOf({ ...leaf!, usages: ['clientAuth'] }, authorities)
    const isAccepted = await accepts(version, path)
    if (rejections.length === 0) expect(isAccepted).toBe(true)
    const isBad = verdict === 'bad' || (verdict === 'bad before Go 1.27' && goMinor < 27)
    if (version === newestRelease) expect([isAccepted, rejections.length === 0]).toEqual([!isBad, verdict === 'good'])
    // A cluster that runs with such a certificate must get new ones. No release took these two, and members trust no CA above the issuer.
    if (isAccepted && authorities.length === 1 && !['ECDSA with SHA-1', 'an extension twice'].includes(name))
      expect(rejections.filter(({ flaw }) => flaw === undefined)).toEqual([])
  })
})

async function accepts(version: string, path: Path): Promise<boolean> {
  const all = path.map(({ certificate }) => certificate)
  const trusted = bundleOf(all.slice(-1))
  if (running?.version !== version || running.trusted !== trusted) await start(version, trusted)
  const port = running?.port
  return port !== undefined && answers(port, bundleOf(all.slice(0, -1)), keyPem(path[0].key).reveal())
}

/** The member also trusts a good CA, whose client shows that it is ready. It exits if it cannot read the other one. */
async function start(version: string, trusted: string): Promise<void> {
  await running?.end()
  const [port = 0, peerPort] = await freePorts(2)
  const home = mkdtempSync(join(folder, 'member-'))
  writeFileSync(join(home, 'ca.crt'), ca.certificate.pem + trusted)
  const flags = {
    'listen-client-urls': `https://127.0.0.1:${port}`,
    'advertise-client-urls': `https://127.0.0.1:${port}`,
    'listen-peer-urls': `http://127.0.0.1:${peerPort}`,
    'cert-file': '../server.crt',
    'key-file': '../server.key',
    'trusted-ca-file': 'ca.crt',
    'client-cert-auth': true,
    'heartbeat-interval': 10,
    'election-timeout': 50,
  }
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)
  const env = process.arch === 'arm64' ? { ETCD_UNSUPPORTED_ARCH: 'arm64' } : {}
  const member = spawn(join(folder, version, 'etcd'), args, { cwd: home, env, stdio: ['ignore', 'ignore', 'pipe'] })
  let [log, hasEnded] = ['', false]
  member.stderr.on('data', (chunk) => (log += String(chunk)))
  const ended = once(member, 'close').then(() => {
    hasEnded = true
    rmSync(home, { recursive: true })
  })
  running = { version, trusted, port, end: () => (member.kill('SIGKILL'), ended) }
  const isDecided = async (): Promise<boolean> => hasEnded || answers(port, client.certificate.pem, client.key.reveal())
  await expect.poll(isDecided, { timeout: 60_000, interval: 50 }).toBe(true)
  if (!hasEnded) return
  expect(log).toMatch(/x509|asn1|ecdsa|P256/)
  running.port = undefined
}

function answers(port: number, cert: string, key: string): Promise<boolean> {
  // OpenSSL would not send a certificate that it finds weak.
  const tls = { ca: ca.certificate.pem, cert, key, ciphers: 'DEFAULT:@SECLEVEL=0' }
  return new Promise((resolve) => {
    get({ host: '127.0.0.1', port, path: '/version', agent: false, ...tls }, (answer) =>
      resolve(answer.resume().statusCode === 200),
    ).on('error', () => resolve(false))
  })
}
