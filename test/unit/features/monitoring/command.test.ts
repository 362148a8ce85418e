import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'

import { main } from '#cli/main.ts'
import { targetOf } from '#features/monitoring/scrape.ts'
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
  expect(of.nodes.map((node) => targetOf(of, node)).map((each) => `${each.scheme}://${each.address}`)).toEqual([
    scraped,
  ])
})

async function written(tls: Record<string, unknown>) {
  const at = site(tls)
  await madePki(at)
  const out = join(at.folder, 'out')
  const run = (...args: string[]) => at.run('monitoring', '--out', out, ...args)
  expect(await run()).toMatchObject({ code: 0 })
  return { out, run, read: (name: string) => readFileSync(join(out, name), 'utf8') }
}

test.each([
  ['off', []],
  ['server', ['ca.crt']],
  ['mutual', ['ca.crt', 'prometheus.crt', 'prometheus.key']],
])('with TLS %s, Prometheus gets %j', async (mode, files) => {
  const { out, read } = await written({ mode })
  expect(readdirSync(out).filter((name) => !/^(etcd-|\.)/.test(name))).toEqual(files)
  expect(read('etcd-scrape.yml').match(/\w+\.(crt|key)/g) ?? []).toEqual(files)
})

test('a second run keeps the certificate, and does not overwrite rules of the user', async () => {
  const { out, run, read } = await written({})
  const first = read('prometheus.crt')
  await run('--dir', '/etc/p')
  expect(read('etcd-scrape.yml')).toContain('key_file: /etc/p/prometheus.key')
  expect(read('prometheus.crt')).toBe(first)
  expect(statSync(join(out, 'prometheus.key')).mode & 0o777).toBe(0o600)
  writeFileSync(join(out, 'etcd-rules.yml'), 'mine')
  expect(await run()).toMatchObject({ code: 3 })
  expect(read('etcd-rules.yml')).toBe('mine')
})

test('a delivered certificate is used in its place, and its key is not copied', async () => {
  const { out, read } = await written({
    clients: { prometheus: { cn: 'p', deliver: { to: ['mon1'], directory: '/etc/p/tls' } } },
  })
  expect(read('etcd-scrape.yml')).toContain('key_file: /etc/p/tls/prometheus.key')
  expect(readdirSync(out)).toHaveLength(3)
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
