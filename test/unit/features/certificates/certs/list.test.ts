import { join } from 'node:path'

import { beforeEach, describe, expect, test, vi } from 'vitest'

import { certificateEntries } from '#features/certificates/certs/entries.ts'
import type { ObservedCertificate } from '#features/certificates/certs/entry.ts'
import { dueEntries } from '#features/certificates/certs/list-json.ts'
import { onHostsText } from '#features/certificates/certs/list.ts'
import type { Certificate } from '#pki/certificate.ts'
import type { LeafKind } from '#pki/leaf.ts'
import type { PkiStore } from '#pki/store.ts'
import { cluster } from '../../../observe/samples.ts'
import { leafRequest, notBefore, sampleCa } from '../../../pki/samples.ts'
import { madePki, site } from './run.ts'
import type { Site } from './run.ts'

const of = cluster({ tls: { mode: 'mutual' } })
let at: Site
let store: PkiStore
beforeEach(async () => {
  at = site()
  store = await madePki(at)
})

const issue = async (name: string, kind: LeafKind, days = 365): Promise<Certificate> => {
  const [leaf] = await store.issue([{ ...leafRequest({ kind, cn: name, days }), name }])
  if (!leaf) throw new Error('nothing was issued')
  return leaf.certificate
}
const newCa = { from: 'new', key: 'ecdsa-p256', subject: {}, notBefore, years: 10 } as const
const shown = (observed: ObservedCertificate[] = []) =>
  certificateEntries(of, store, observed).map(({ use, name, state, generation, mismatches }) => [
    `${use} ${name}`.trim(),
    state,
    generation,
    ...mismatches,
  ])

describe('certificates in pki/', () => {
  test('lists CAs first, then members, then clients, each with the newest certificate', async () => {
    await issue('backup', 'client')
    await issue('node1', 'peer')
    await issue('node1', 'server')
    const { serial } = await issue('node1', 'server')
    expect(shown()).toEqual([
      ['CA 1', 'issuing', 1],
      ['server node1', 'current', 1],
      ['server node1', 'previous', 1],
      ['peer node1', 'current', 1],
      ['client backup', 'current', 1],
    ])
    expect(certificateEntries(of, store)[1]?.inPki?.serial).toBe(serial)
  })

  test('a certificate counts as being on a host only if the host has this one', async () => {
    const [other, current] = [await issue('node1', 'server'), await issue('node1', 'server')]
    const copy = { host: 'node1', use: 'server', name: 'node1' } as const
    const observed = [
      { ...copy, where: 'disk', certificate: current },
      { ...copy, where: 'served', certificate: other },
    ] as const
    expect(onHostsText(certificateEntries(of, store, observed)[1] ?? expect.fail())).toBe('disk')
  })

  test('during a CA rotation, certificates of the issuing CA come before those of the other', async () => {
    await issue('node1', 'server')
    await issue('app', 'client')
    await store.beginCa(newCa)
    await store.issueFrom(2)
    await issue('node1', 'server')
    await store.importCa(await sampleCa(1, { cluster: 'elsewhere' }))
    expect(shown()).toEqual([
      ['CA 1', 'trusted', 1],
      ['CA 2', 'issuing', 2],
      ['CA 3', 'imported', 3],
      ['server node1', 'current', 2],
      ['server node1', 'previous', 1],
      ['client app', 'current', 1],
    ])
    await store.trustOnly([2])
    expect(shown()).toEqual([
      ['CA 1', 'former', 1],
      ['CA 2', 'issuing', 2],
      ['CA 3', 'imported', 3],
      ['server node1', 'current', 2],
    ])
  })

  test('lists a replaced certificate while members accept it, and afterwards on request', async () => {
    const old = await issue('app', 'client', 5)
    await issue('app', 'client')
    const states = (options: object) => certificateEntries(of, store, [], options).map(({ state }) => state)
    expect(states({})).toEqual(['issuing', 'current', 'previous'])
    expect(certificateEntries(of, store)[2]?.inPki?.serial).toBe(old.serial)
    const now = new Date(Date.now() + 9 * 86_400_000)
    expect(states({ now })).toEqual(['issuing', 'current'])
    expect(states({ now, all: true })).toEqual(['issuing', 'current', 'former'])
  })

  test('no certificate of a removed member is current', async () => {
    await issue('node9', 'peer')
    await issue('admin@node9', 'client')
    await issue('admin@node1', 'client')
    expect(shown().slice(1)).toEqual([
      ['peer node9', 'previous', 1],
      ['client admin@node1', 'current', 1],
      ['client admin@node9', 'previous', 1],
    ])
  })
})

describe('comparison of pki/, disks and served certificates', () => {
  const observed = (
    where: 'disk' | 'served',
    use: ObservedCertificate['use'],
    certificate: Certificate,
    host = 'node1',
  ) => ({
    host,
    where,
    use,
    name: use === 'CA' ? 'peer-ca.crt' : host,
    certificate,
  })

  test('equal certificates have no mismatch', async () => {
    const server = await issue('node1', 'server')
    const hosts = ['node1', 'node2'].map((host) => observed('disk', 'CA', store.ca(), host))
    expect(shown([...hosts, observed('disk', 'server', server), observed('served', 'server', server)])).toEqual([
      ['CA 1', 'issuing', 1],
      ['server node1', 'current', 1],
    ])
  })

  test('an old certificate that a member serves from its disk is reported once', async () => {
    const old = await issue('node1', 'server')
    await issue('node1', 'server')
    expect(shown([observed('disk', 'server', old), observed('served', 'server', old)])[1]).toEqual([
      'server node1',
      'current',
      1,
      `the disk of node1 has the old serial ${old.serial}`,
    ])
  })

  test('reports a member that serves another certificate than its disk has', async () => {
    const old = await issue('node1', 'server')
    const server = await issue('node1', 'server')
    expect(shown([observed('disk', 'server', server), observed('served', 'server', old)])[1]?.slice(3)).toEqual([
      `node1 serves the old serial ${old.serial}`,
    ])
    expect(shown([observed('disk', 'server', old), observed('served', 'server', server)])[1]?.slice(3)).toEqual([
      `the disk of node1 has the old serial ${old.serial}`,
      `node1 serves it, but has serial ${old.serial} on its disk`,
    ])
  })

  test('reports certificates that are not in pki/', async () => {
    const { certificate } = await sampleCa(1, { cluster: 'elsewhere' })
    const entries = shown([observed('disk', 'CA', certificate), observed('served', 'peer', certificate)])
    expect(entries).toEqual([
      ['CA 1', 'issuing', 1, 'node1 does not trust it (peer-ca.crt)'],
      ['CA', 'unknown', undefined, 'node1 trusts it (peer-ca.crt), but it is not in pki/'],
      ['peer node1', 'unknown', undefined, `node1 has serial ${certificate.serial}, pki/ has none`],
    ])
  })

  test('reports hosts that trust other CAs than pki/', async () => {
    await store.beginCa(newCa)
    const both = [store.ca(1), store.ca(2)]
    const hosts = [...both.map((ca) => observed('disk', 'CA', ca)), observed('disk', 'CA', store.ca(1), 'node2')]
    expect(shown(hosts)).toEqual([
      ['CA 1', 'issuing', 1],
      ['CA 2', 'trusted', 2, 'node2 does not trust it (peer-ca.crt)'],
    ])
    await store.issueFrom(2)
    await store.trustOnly([2])
    expect(shown(hosts)[0]).toEqual([
      'CA 1',
      'former',
      1,
      'node1 trusts it (peer-ca.crt), pki/ does not',
      'node2 trusts it (peer-ca.crt), pki/ does not',
    ])
  })

  test('only certificates in use are due, not revoked or replaced ones', async () => {
    const old = await issue('node1', 'server', 5)
    await issue('node1', 'server', 100)
    const { serial } = await issue('gone', 'client', 5)
    await issue('app', 'client', 20)
    const revokedAt = notBefore.toISOString()
    await store.revoke([{ serial, revokedAt, reason: 'unspecified' }], { thisUpdate: notBefore, nextUpdate: notBefore })
    const due = (seenOn: ObservedCertificate[], days: number) =>
      dueEntries(certificateEntries(of, store, seenOn), days, new Date()).map(({ use, name }) => `${use} ${name}`)
    expect(due([], 10)).toEqual([])
    expect(due([], 30)).toEqual(['client app'])
    expect(due([observed('served', 'server', old)], 10)).toEqual(['server node1'])
    expect(due([], 36_500)).toEqual(['CA 1', 'server node1', 'client app'])
  })
})

describe('certs list', () => {
  test('prints a table, and exits with 4 if a certificate is due', async () => {
    await issue('app', 'client', 20)
    const told = await at.certs('list', '--local', '--wide')
    expect(told).toMatchObject({ code: 0, stderr: '' })
    expect(told.stdout).toMatch(/^app client +current +1 +O=Example, CN=app +ecdsa-p256 .* 19 /m)
    expect((await at.certs('list', '--local', '--max-days', '19')).code).toBe(0)
    expect((await at.certs('list', '--local', '--max-days', '20')).code).toBe(4)
    expect((await at.certs('list', '--local', '--max-days', 'soon')).code).toBe(2)
  })

  test('a pipe gets all columns, and the days as a number', async () => {
    await issue('app', 'client', 1)
    expect((await at.certs('list', '--local')).stdout).toMatch(/^app client .* CN=app .* [\d-]{10} +0 +[\dA-Fa-f]+ /m)
  })

  test('a pipe also gets the word expired', async ({ onTestFinished }) => {
    await issue('app', 'client', 1)
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 4 * 86_400_000 })
    onTestFinished(() => void vi.useRealTimers())
    expect((await at.certs('list', '--local')).stdout).toMatch(/^app client .* -\d +[\dA-Fa-f]+ .*expired/m)
  })

  test('on a terminal without --wide, the table fits in 80 columns', async ({ onTestFinished }) => {
    const { isTTY } = process.stdout
    vi.stubEnv('NO_COLOR', '1')
    process.stdout.isTTY = true
    onTestFinished(() => {
      process.stdout.isTTY = isTTY
      vi.unstubAllEnvs()
    })
    await issue('app', 'client', 20)
    const { stdout } = await at.certs('list', '--local')
    expect(stdout).toMatch(/^app client +current +1 +[\d-]{10} +19$/m)
    expect(stdout).not.toMatch(/.{81}/)
  })

  test('in a pipe, each certificate is one line, and long names do not widen other lines', async () => {
    await issue('app', 'client', 20)
    const lines = (await at.certs('list', '--local', '--wide')).stdout.trimEnd().split('\n')
    expect(lines).toHaveLength(3)
    const [ca = '', app = ''] = lines.slice(1)
    expect(app).toMatch(/ node1 localhost 127\.0\.0\.1 ::1$/)
    expect(ca.length).toBeLessThan(app.length)
  })

  test('--json prints one object with all facts', async () => {
    const certificate = await issue('app', 'client', 20)
    const { code, stdout } = await at.certs('list', '--local', '--json', '--max-days', '30')
    expect(code).toBe(4)
    const listed = JSON.parse(stdout) as { certificates: Record<string, unknown>[] }
    expect(listed).toMatchObject({ v: 1, type: 'certificates', cluster: 'prod', ca: { issues: 1, trusted: [1] } })
    expect(listed.certificates[1]).toEqual({
      use: 'client',
      name: 'app',
      state: 'current',
      generation: 1,
      pki: {
        subject: 'O=Example, CN=app',
        issuer: 'CN=etcd CA prod 1',
        sans: ['node1', 'localhost', '127.0.0.1', '::1'],
        serial: certificate.serial,
        fingerprint: certificate.fingerprint,
        key: 'ecdsa-p256',
        notBefore: notBefore.toISOString(),
        notAfter: certificate.notAfter.toISOString(),
        daysLeft: 19,
      },
      seen: [],
      mismatches: [],
      due: true,
    })
  })

  test('--json prints an error as one object too', async () => {
    const { code, stdout, stderr } = await at.certs('list', '--local', '--json', '--max-days', 'soon')
    expect({ code, stderr }).toEqual({ code: 2, stderr: '' })
    expect(JSON.parse(stdout)).toMatchObject({ v: 1, type: 'error', error: { exitCode: 2 } })
  })

  test('accepts the inventory as an argument', async () => {
    const { main } = await import('#cli/main.ts')
    expect(await main(['certs', 'list', join(at.folder, 'none.mjs')])).toBe(2)
  })
})
