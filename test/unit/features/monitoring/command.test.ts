import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'

import { main } from '#cli/main.ts'
import { prometheusKeyWarnings } from '#features/monitoring/prometheus-key.ts'
import { scrapeTarget } from '#features/monitoring/scrape.ts'
import { loadInventory } from '#inventory/load.ts'
import { openPki } from '#pki/open.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'
import { toldBy } from '../../cli/local-hosts.ts'
import { cluster } from '../../observe/samples.ts'
import { madePki, site } from '../certificates/certs/run.ts'

test.each([
  ['10.0.0.1', undefined, 'https://10.0.0.1:2379'],
  ['10.0.0.1', 'http://127.0.0.1:2381', 'https://10.0.0.1:2379'],
  ['10.0.0.1', 'http://localhost:2381,http://10.9.0.1:2381', 'http://10.9.0.1:2381'],
  ['10.0.0.1', 'https://0.0.0.0:2381', 'https://10.0.0.1:2381'],
  ['10.0.0.1', 'https://10.9.0.1:2381', 'https://10.0.0.1:2379'],
  ['fd00::1', 'http://[::]:2381', 'http://[fd00::1]:2381'],
])('%s with metrics at %s is scraped at %s', (address, urls, scraped) => {
  const of = cluster({
    tls: {},
    nodes: { a: { address } },
    settings: urls === undefined ? {} : { 'listen-metrics-urls': urls },
  })
  expect(of.nodes.map((node) => scrapeTarget(of, node)).map((each) => `${each.scheme}://${each.address}`)).toEqual([
    scraped,
  ])
})

function siteWith(tls: Record<string, unknown>, keys: object) {
  const at = site(tls)
  const text = readFileSync(at.inventory, 'utf8')
  writeFileSync(
    at.inventory,
    text.replace('{', `{${JSON.stringify(keys).slice(1, -1)}${Object.keys(keys).length > 0 ? ',' : ''}`),
  )
  return at
}

async function written(tls: Record<string, unknown>, keys: object = {}) {
  const at = siteWith(tls, keys)
  await madePki(at)
  const out = join(at.folder, 'out')
  expect(await at.run('monitoring', '--out', out, '--yes')).toMatchObject({ code: 0 })
  // Node loads a file only once, so later runs need a copy of the edited one.
  const edited = join(at.folder, 'edited.mjs')
  copyFileSync(at.inventory, edited)
  const run = (...args: string[]) => toldBy(['monitoring', '-i', edited, '--out', out, ...args])
  return { at, out, run, read: (name: string) => readFileSync(join(out, name), 'utf8') }
}

test.each([
  ['off', []],
  ['server', ['ca.crt']],
  ['mutual', []],
])('with TLS %s, Prometheus gets %j', async (mode, files) => {
  const { out, read } = await written({ mode })
  expect(readdirSync(out).filter((name) => !/^(etcd-|\.)/.test(name))).toEqual(files)
  expect(read('etcd-scrape.yml').match(/\w+\.(crt|key)/g) ?? []).toEqual(files)
})

test('the port is added only with consent, and a second run does not overwrite rules of the user', async () => {
  const unasked = site()
  const before = readFileSync(unasked.inventory, 'utf8')
  expect(await unasked.run('monitoring', '--out', join(unasked.folder, 'out'))).toMatchObject({ code: 3 })
  expect([readdirSync(unasked.folder), readFileSync(unasked.inventory, 'utf8')]).toEqual([['inventory.mjs'], before])

  const { at, out, run, read } = await written({})
  expect(readFileSync(at.inventory, 'utf8')).toMatch(/metricsPort"?: ?2381/)
  expect(await run('--dir', '/etc/p')).toMatchObject({ code: 0 })
  expect(read('etcd-scrape.yml')).toContain('10.0.0.1:2381')
  writeFileSync(join(out, 'etcd-rules.yml'), 'mine')
  expect(await run()).toMatchObject({ code: 3 })
  expect(read('etcd-rules.yml')).toBe('mine')
})

test('a generated inventory is not edited, and nothing is written', async () => {
  const { folder } = site()
  const file = join(folder, 'inventory.json')
  writeFileSync(file, JSON.stringify({ cluster: 'p', version: usualRelease, nodes: { a: { address: '10.0.0.1' } } }))
  const { code, stderr } = await toldBy(['monitoring', '-i', file, '--out', join(folder, 'out'), '--yes'])
  expect([code, stderr]).toEqual([3, expect.stringContaining('metricsPort: 2381')])
  expect(readdirSync(folder)).not.toContain('out')
})

const delivered = { clients: { prometheus: { cn: 'p', deliver: { to: ['mon1'], directory: '/etc/p/tls' } } } }
const authWith = (role: object) => ({ auth: { roles: { metrics: role }, users: { p: { roles: ['metrics'] } } } })

test('a delivered certificate without rights is used, and its key is not copied', async () => {
  const { out, read } = await written(delivered, authWith({}))
  expect(read('etcd-scrape.yml')).toContain('key_file: /etc/p/tls/prometheus.key')
  expect(readdirSync(out)).toHaveLength(3)
})

test.each([
  ['auth', {}, { auth: {} }],
  ['an https metrics port', {}, { settings: { 'listen-metrics-urls': 'https://0.0.0.0:2390' } }],
  ['a delivered key without auth', delivered, {}],
  ['a delivered key that may read', delivered, authWith({ read: ['/a/'] })],
  ['a delivered key of a root', delivered, { auth: { users: { p: { roles: ['root'] } } } }],
])('with %s, Prometheus gets the metrics port and no key', async (_, tls, keys) => {
  const { out, read } = await written(tls, keys)
  expect(read('etcd-scrape.yml')).toContain('10.0.0.1:2381')
  expect(read('etcd-scrape.yml')).not.toContain('tls_config')
  expect(readdirSync(out)).toHaveLength(3)
})

test.each([
  [{}, {}, ['attention']],
  [{}, { auth: {} }, ['note']],
  [delivered, {}, ['attention']],
  [delivered, authWith({}), []],
  [{ mode: 'server' }, {}, []],
])('a certificate of prometheus with tls %j and %j gives the warnings %j', async (tls, keys, severities) => {
  const { at, run } = await written(tls, keys)
  await at.certs('issue', 'prometheus', '--out', join(at.folder, 'old'))
  const [of, store] = [
    await loadInventory(at.inventory, { connects: false }),
    await openPki(join(at.folder, 'pki'), 'prod'),
  ]
  expect(prometheusKeyWarnings(of, store, new Date()).map(({ severity }) => severity)).toEqual(severities)
  expect(prometheusKeyWarnings(of, store, new Date('2100-01-01'))).toEqual([])
  expect((await run()).stderr.includes('certs revoke prometheus')).toBe(severities.length > 0)
})

test('a file in the place of the directory is an ordinary error', async () => {
  const at = site({ mode: 'off' })
  expect(await at.run('monitoring', '--out', at.inventory)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('cannot write'),
  })
})

test('paths stay text in the templates and patterns of Prometheus', async () => {
  const at = site({ mode: 'off' })
  const [inventory, out] = [at.inventory.replace(/[^/.]+(?=\.\w+$)/, '{{ env }}'), join(at.folder, 'out')]
  writeFileSync(inventory, readFileSync(at.inventory))
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => stderr.mockRestore())
  expect(await main(['monitoring', '-i', inventory, '--out', out, '--dir', '/etc/p[1]'])).toBe(0)
  const read = (name: string): unknown => parse(readFileSync(join(out, name), 'utf8'))
  expect(JSON.stringify(read('etcd-rules.yml'))).toContain('/{{ \\"{{\\" }} env }}.')
  expect(read('etcd-scrape.yml')).toMatchObject({ rule_files: ['/etc/p\\[1]/etcd-rules.yml'] })
})
