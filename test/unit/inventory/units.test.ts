import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { loadInventory } from '#inventory/load.ts'
import { minimal, refusals, resolved, withNode } from './samples.ts'

test('all keys take the same durations', () => {
  const ssh = { timeouts: { start: '5 minutes', command: '1d' } }
  const backup = { every: '1h30m', test: '1w', journal: '60s' }
  expect(resolved(minimal({ ssh, backup, auth: { tokenTtl: '300s' } }))).toMatchObject({
    timeouts: { startMs: 300_000, commandMs: 86_400_000 },
    backup: { everyS: 5400, testS: 604_800, journalS: 60 },
  })
})

test.each([
  ['soon', /is not a duration/],
  ['300', /is not a duration/],
  ['59s', /is not between 1m and 365d/],
  ['60.5s', /is not a whole number of seconds/],
])('the error for a tokenTtl of %s names the true reason', (tokenTtl, reason) => {
  expect(refusals(minimal({ auth: { tokenTtl } }))).toEqual([expect.stringMatching(reason)])
})

const revisions = { 'auto-compaction-mode': 'revision' }

test.each<[Record<string, unknown>, string]>([
  [{ 'quota-backend-bytes': 8192 }, 'quota-backend-bytes: 8192 means 8192 bytes'],
  [{ 'quota-backend-bytes': '8388608' }, '8388608 means 8388608 bytes'],
  [{ 'max-request-bytes': 10 }, '10 means 10 bytes'],
  [{ 'auto-compaction-retention': 10_000 }, '10000 means 10000 hours (417 days)'],
  [{ 'auto-compaction-retention': '3600', 'auto-compaction-mode': 'periodic' }, '3600 means 3600 hours'],
  [{ 'auto-compaction-retention': 1, ...revisions }, '1 means 1 revisions'],
  [{ 'heartbeat-interval': 1 }, '1 means 1 ms'],
  [{ 'heartbeat-interval': '1ms', 'election-timeout': 5 }, 'election-timeout: 5 means 5 ms'],
  [{ 'auth-token-ttl': 3_600_000 }, '3600000 means 3600000 seconds'],
  [{ 'bootstrap-defrag-threshold-megabytes': 104_857_600 }, 'megabytes, which no database reaches'],
])('the setting %j gets a warning of its unit', (settings, warning) => {
  expect(resolved(minimal({ settings })).warnings).toEqual([expect.stringContaining(warning)])
})

test.each<Record<string, unknown>>([
  { 'quota-backend-bytes': '8KiB', 'max-request-bytes': '10B', 'auto-compaction-retention': '10000h' },
  { 'quota-backend-bytes': 0, 'auto-compaction-retention': 0, 'auth-token-ttl': 0 },
  { 'quota-backend-bytes': 2 ** 24, 'auto-compaction-retention': 720, 'heartbeat-interval': 10 },
  { 'auto-compaction-retention': 10_000, ...revisions },
])('the settings %j get no warning', (settings) => {
  expect(resolved(minimal({ settings })).warnings).toEqual([])
})

test('a timeout that looks like seconds gets a warning, wherever it is set', () => {
  const timeouts = { connect: 30, command: '30ms', start: 10_000 }
  const deliver = { to: ['node1', { host: '10.0.1.1', timeouts }], directory: '/etc/app' }
  const tls = { clients: { app: { cn: 'app', deliver } }, signer: { ca: 'ca.crt', signWith: ['sign'], timeout: 60 } }
  const { warnings } = resolved(withNode({ address: '10.0.0.2', ssh: { timeouts } }, { ssh: { timeouts }, tls }))
  expect(warnings).toEqual([
    "ssh.timeouts.connect: 30 means 30 ms: add a unit, as in '30s'",
    expect.stringMatching(/^nodes.node2.ssh.timeouts.connect: /),
    expect.stringMatching(/^tls.signer.timeout: /),
    expect.stringMatching(/^tls.clients.app.deliver.to\[1].timeouts.connect: /),
  ])
})

test.each([
  [{ command: 3600, start: 1800 }, 2],
  [{ command: 86_400 }, 1],
  [{ connect: 1500, command: 3_600_000, start: 90_000 }, 0],
])('the timeouts %j get %i warnings', (timeouts, count) => {
  expect(resolved(minimal({ ssh: { timeouts } })).warnings).toHaveLength(count)
})

test.each(['every', 'test', 'journal'])('the error for a number in backup.%s asks for a unit', (key) => {
  expect(refusals(minimal({ backup: { every: '1h', [key]: 3600 } }))).toEqual([
    expect.stringMatching(/write a duration with its unit, for example '\d+[mhd]'/),
  ])
})

test.each([
  ['8<<30', ['8<<30 overflows to 0']],
  ['5 * 1024 << 20', ['5 * 1024 << 20 overflows to 1073741824']],
  ['1 << 30', []],
  ['0 /* 8<<30 */', []],
  ["'8GiB' // 8<<30", []],
])('a quota of %s gets the warnings %j', async (quota, warnings) => {
  const folder = mkdtempSync(join(tmpdir(), 'units-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'inventory.mjs')
  const settings = `{ 'quota-backend-bytes': ${quota}\n}`
  writeFileSync(file, `export default { ...${JSON.stringify(minimal())}, settings: ${settings} }`)
  expect((await loadInventory(file)).warnings).toEqual(warnings.map((each) => expect.stringContaining(each)))
})

test('the error for a quota that overflows to a negative number names the cause', () => {
  expect(refusals(minimal({ settings: { 'quota-backend-bytes': 2 << 30 } }))).toEqual([
    expect.stringContaining('<< overflows'),
  ])
})
