import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { RunRecord } from '#features/maintain/last-run.ts'
import { metricsText } from '#features/status/metrics-text.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { loadSections } from '#features/status/sections.ts'
import type { Inventory } from '#inventory/define.ts'
import type { Cluster } from '#inventory/model.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { cluster, host, reading } from '../../observe/samples.ts'
import { leafRequest, notBefore, sampleCa } from '../../pki/samples.ts'
import { statusOf } from '../status/with-sections.ts'

const secured = cluster({ tls: { mode: 'mutual', leafDays: 1 } })
const at = layoutOf(secured)
const now = new Date(notBefore.getTime() + 3_600_000)
const { pem } = (await makeLeaf(await sampleCa(), leafRequest({ days: 1 }))).certificate

function record(minutesAgo: number, everySeconds: number, result: RunRecord['lastRun']['result'] = 'done'): string {
  const run = { time: new Date(now.getTime() - minutesAgo * 60_000).toISOString(), controller: 'ops' }
  return JSON.stringify({ lastRun: { ...run, administrator: 'ana', result }, schedule: { ...run, everySeconds } })
}

/** The hosts have these records, and admin certificates that last a day. */
function statusWith(...records: string[]): ClusterStatus {
  const file = (text: string) => ({
    type: 'file' as const,
    mode: 0o600,
    owner: 'root',
    group: 'root',
    size: 1,
    modifiedS: 0,
    text,
  })
  const hosts = secured.nodes.map(({ name }, index) => {
    const files = new Map([[at.adminCert, file(pem)]])
    const own = records[index]
    if (own !== undefined) files.set(at.maintained, file(own))
    return [name, host(secured, name, { files })] as const
  })
  return statusOf(reading(Object.fromEntries(hosts), { cluster: secured, now }))
}

test.each([
  ['no schedule', [], ['maintain-not-scheduled']],
  ['a schedule that runs', [record(100, 3600)], []],
  ['a schedule that has stopped', [record(122, 3600)], ['maintain-stopped']],
  ['a host that was away, and a damaged record', [record(900, 3600, 'failed'), record(1, 3600), '{'], []],
  ['a nightly run', [record(1, 86_400)], ['maintain-too-slow']],
  ['a failed run', [record(1, 3600, 'failed')], ['maintain-failed']],
])('status judges %s', (_, records, expected) => {
  const codes = statusWith(...records).warnings.flatMap(({ code = '' }) => (code.startsWith('maintain') ? [code] : []))
  expect(codes).toEqual(expected)
})

test('a new certificate of one day is due only in a cluster without maintain', () => {
  expect(statusWith()).toMatchObject({ certificatesDue: [{ use: 'admin' }] })
  expect(statusWith()).not.toHaveProperty('maintenance')
  expect(statusWith(record(1, 3600))).toMatchObject({ certificatesDue: [], maintenance: { advisedSeconds: 3600 } })
})

test.each<[NonNullable<Inventory['tls']>, string | undefined]>([
  [{}, undefined],
  [{ leafDays: 3650, caYears: 10, clients: { app: { cn: 'app' } } }, undefined],
  [{ mode: 'off', leafDays: 365 }, undefined],
  [{ leafDays: 365 }, 'tls.leafDays'],
  [{ clients: { app: { cn: 'app', days: 90 } } }, 'tls.clients.app.days'],
  [{ signer: { ca: 'ca.pem' } }, 'tls.signer'],
])('with tls %j, a schedule is needed because of %s', (tls, key) => {
  const of = cluster({ tls: { mode: 'mutual', ...tls } })
  const reported = (each: Cluster): string[] =>
    statusOf(reading({}, { cluster: each }))
      .warnings.filter(({ code, severity }) => code === 'maintain-not-scheduled' && severity === 'attention')
      .map(({ message }) => message)
  expect(reported(of)).toEqual(key === undefined ? [] : [expect.stringContaining(key)])
})

test('the metrics have the schedule and the real lifetime', async () => {
  const text = metricsText([statusWith(record(1, 3600))], await loadSections())
  expect(text).toMatch(/^etcd_deploy_maintain_interval_seconds\{.*\} 3600$/m)
  expect(text).toMatch(/^etcd_deploy_certificate_lifetime_seconds\{.*use="admin"\} 86400$/m)
})
