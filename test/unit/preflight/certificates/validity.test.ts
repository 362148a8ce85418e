import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'

import { ClusterPki } from '#desired/cluster-pki.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { expiredCaProblems, validityProblems } from '#preflight/certificates/validity.ts'
import { openState } from '#state/state.ts'
import { coded } from '../../../facts.ts'
import { away, cluster, host } from '../../observe/samples.ts'

const minuteMs = 60_000
let folder: string
let fresh: { of: Cluster; store: PkiStore }
let short: { of: Cluster; store: PkiStore }

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'etcd-deploy-validity-'))
  fresh = await made('fresh', {})
  short = await made('short', { leafDays: 20 })
  return () => rm(folder, { recursive: true })
})

async function made(name: string, tls: Record<string, unknown>): Promise<{ of: Cluster; store: PkiStore }> {
  const inventory = cluster({ cluster: name, tls: { mode: 'mutual', ...tls } })
  const of = { ...inventory, pki: { ...inventory.pki, dir: folder } }
  const pki = new ClusterPki({ cluster: of, state: openState(of), emit: () => {} })
  return { of, store: await pki.write(undefined, observed(of, {}), { kind: 'bootstrap', token: 't' }) }
}

/** Hosts whose clocks are behind the controller's. */
function observed(of: Cluster, behindMs: Record<string, number>): ObservedState {
  const now = Date.now()
  return {
    hosts: new Map(
      of.nodes.map(({ name }) => {
        const clock = { hostMs: now - (behindMs[name] ?? 0), earliestMs: now, latestMs: now }
        return [name, host(of, name, { clock })] as const
      }),
    ),
  }
}

test.each([0, 4, -60])('a clock that is %i minutes behind accepts its certificate', (minutes) => {
  expect(validityProblems(fresh.of, observed(fresh.of, { node2: minutes * minuteMs }), fresh.store)).toEqual([])
})

test('an expired CA stops the run at once, with the command that replaces it', () => {
  const { of, store } = fresh
  const { notAfter } = store.ca()
  expect(expiredCaProblems(of, store, new Date(notAfter.getTime() - 1))).toEqual([])
  const [problem] = expiredCaProblems(of, store, notAfter)
  expect(problem?.warning).toBeUndefined()
  expect(problem?.error.message).toMatch(/expired on .*: members refuse every new connection/)
  expect(problem?.error.next).toEqual([expect.stringContaining('rotate-certs --ca')])
})

test('a clock before the start of the certificate stops up, with one message for its host', () => {
  const [problem, ...more] = validityProblems(fresh.of, observed(fresh.of, { node2: 6 * minuteMs }), fresh.store)
  expect(problem).toMatchObject({
    error: { ...coded('certificate-not-yet-valid', 'its certificate'), host: 'node2', exitCode: 1 },
  })
  expect(problem?.warning).toBeUndefined()
  expect(more).toEqual([])
})

test('issues no certificate if a clock is before the start of the CA', async () => {
  const { of, store } = await made('behind', {})
  const behind = observed(of, { node2: 48 * 60 * minuteMs })
  const renewal = { kinds: new Set(['server', 'peer', 'client'] as const) }
  const pki = new ClusterPki({ cluster: of, state: openState(of), emit: () => {}, renewal })
  const renewed = pki.write(await pki.open(), behind, { kind: 'bootstrap', token: 't' })
  await expect(renewed).rejects.toMatchObject({
    host: 'node2',
    message: expect.stringContaining('the CA is not valid yet'),
  })
  const after = await pki.open()
  expect(after?.leaf('node2', 'server')?.serial).toBe(store.leaf('node2', 'server')?.serial)
  const problems = validityProblems(of, behind, after)
  expect(problems).toMatchObject([{ error: { code: 'certificate-not-yet-valid', host: 'node2' } }])
})

test('warns about revoked certificates of members, with the command, but not about those of clients', async () => {
  const { of, store } = await made('revoked', {})
  const serials = [store.leaf('node2', 'peer'), store.leaf('admin', 'client')].flatMap((leaf) => leaf?.serial ?? [])
  expect(serials).toHaveLength(2)
  const revocations = serials.map((serial) => ({
    serial,
    revokedAt: new Date().toISOString(),
    reason: 'unspecified' as const,
  }))
  await store.revoke(revocations, { thisUpdate: new Date(), nextUpdate: new Date(Date.now() + 1e9) })
  const [problem, ...more] = validityProblems(of, observed(of, {}), store)
  expect(problem).toMatchObject({ warning: true, error: { next: ['etcd-deploy rotate-certs'] } })
  expect(problem?.error.message).toMatch(/revoked.*: node2 \(peer\)$/)
  expect(more).toEqual([])
  // A restart does not replace them, so it is refused
  const refused = validityProblems(of, observed(of, {}), store, new Set(['node2']))
  expect(refused).toEqual([{ error: expect.objectContaining({ exitCode: 3 }) as unknown }])
  expect(validityProblems(of, observed(of, {}), store, new Set(['node1']))).toMatchObject([{ warning: true }])
})

test('warns about certificates that expire soon, with the command', () => {
  const [problem, ...more] = validityProblems(short.of, observed(short.of, {}), short.store)
  expect(problem).toMatchObject({ warning: true, error: { next: ['etcd-deploy rotate-certs'] } })
  for (const name of ['node1 (server)', 'node3 (peer)', 'admin (client)'])
    expect(problem?.error.message).toContain(name)
  expect(more).toEqual([])
})

test('reports nothing for an unreachable host, without pki/ and without TLS', () => {
  expect(validityProblems(fresh.of, { hosts: new Map([['node1', away]]) }, fresh.store)).toEqual([])
  expect(validityProblems(fresh.of, observed(fresh.of, { node2: 6 * minuteMs }), undefined)).toEqual([])
  const off = cluster({ tls: { mode: 'off' } })
  expect(validityProblems(off, observed(off, { node2: 6 * minuteMs }), fresh.store)).toEqual([])
})

test('does not say that expired certificates expire soon', () => {
  vi.useFakeTimers({ now: Date.now() + 21 * 24 * 60 * minuteMs, toFake: ['Date'] })
  onTestFinished(() => void vi.useRealTimers())
  const messages = validityProblems(short.of, observed(short.of, {}), short.store).map(({ error }) => error.message)
  expect(messages).toEqual([expect.stringMatching(/^certificates have expired, /)])
})
