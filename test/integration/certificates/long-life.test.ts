import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { exportClient } from '../support/export-client.ts'
import { eventText, expectDone, notesOf, summaryOf } from '../support/run-events.ts'
import { differing, servedSerials, startTimes } from '../support/served-certificates.ts'
import { newSite, type Site } from '../support/site.ts'

// The tests depend on each other.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const clients = { app: { cn: 'app', deliver: { to: ['node2'], directory: '/etc/app' } }, byHand: { cn: 'by-hand' } }
const ofMembers = ['/etc/etcd/tls/server.crt', '/etc/etcd/tls/peer.crt', '/etc/etcd-admin/admin.crt']
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts })
})
afterAll(() => site.remove())

test('the certificates of the smallest inventory verify nine years ahead, and need no schedule', async () => {
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(0)
  expect(notesOf(up)).not.toContain('maintain')
  for (const host of hosts) await expectLong(host, ofMembers)
  expect(await status()).toMatchObject({ exitCode: 0 })
})

test('short certificates need a schedule', async () => {
  site.edit({ tls: { leafDays: 365, clients } })
  await expectDone(site.run('up'))
  await expectDone(site.run('rotate-certs'))
  await expect(expectLong('node1', ofMembers)).rejects.toThrow(/expired/)
  expect(await status()).toMatchObject({ exitCode: 4, codes: ['maintain-not-scheduled'] })
  await expectDone(site.run(['maintain', '--every', '1d']))
  expect(await status()).toMatchObject({ exitCode: 0 })
})

test('one up makes them long without a restart, and status knows which client lacks its own', async () => {
  site.edit({ tls: { clients } })
  expect(await status()).toMatchObject({ exitCode: 4, codes: ['certificates-too-short'] })
  expect((await site.run(['plan', '--detailed-exitcode'])).code).toBe(4)
  const [served, started] = [await servedSerials(hosts), await startTimes(hosts)]
  await expectDone(site.run('up'))
  expect(differing(served, await servedSerials(hosts))).toHaveLength(2 * hosts.length)
  expect(await startTimes(hosts)).toEqual(started)
  for (const host of hosts) await expectLong(host, ofMembers)
  await expectLong('node2', ['/etc/app/app.crt'])
  expect(summaryOf(await site.run('up'))).toMatchObject({ changed: [], restarted: [] })

  expect(await status()).toMatchObject({
    exitCode: 4,
    codes: [],
    clientCertificates: [{ client: 'byHand', due: true }],
  })
  await exportClient(site, 'byHand')
  expect(await status()).toMatchObject({ exitCode: 0 })
})

/** `codes`: those of the warnings that decide the exit code. */
async function status(): Promise<ClusterStatus & { codes: unknown[] }> {
  const found = JSON.parse((await site.run('status')).stdout) as ClusterStatus
  return { ...found, codes: found.warnings.filter(({ severity }) => severity !== 'note').map(({ code }) => code) }
}

async function expectLong(host: NodeName, paths: readonly string[]): Promise<void> {
  const ca = join(site.folder, 'host-ca.crt')
  writeFileSync(ca, await hostOutput(host, 'cat /etc/etcd-admin/ca.crt'))
  const inNineYears = String(Math.round(Date.now() / 1000) + 9 * 366 * 86_400)
  for (const path of paths) {
    const input = await hostOutput(host, `cat ${path}`)
    execFileSync('openssl', ['verify', '-attime', inNineYears, '-CAfile', ca], { input, stdio: 'pipe' })
  }
}
