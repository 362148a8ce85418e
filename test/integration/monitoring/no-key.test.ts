import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'

import { expect, onTestFinished, test } from 'vitest'

import { fetchMetricsText } from '#observe/fetch-metrics.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { loadClients } from '../support/cluster.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { patiently, prometheusPackages, watch } from './prometheus.ts'
import { hosts } from './watched-cluster.ts'

test('with the smallest inventory, Prometheus gets all metrics and no key', { timeout: 480_000 }, async ({ skip }) => {
  const packages = await prometheusPackages()
  if ('reason' in packages) skip(packages.reason)
  await labReset(hosts)
  const site = await newSite({ nodes: hosts })
  onTestFinished(() => site.remove())
  const runLocal = (...args: string[]) =>
    runEtcdDeploy([...args, '-i', site.file], { env: site.env, timeoutMs: 90_000 })
  const warnings = async (): Promise<unknown> => JSON.parse((await site.run('status')).stdout).warnings
  const keyWarning = expect.objectContaining({ code: 'prometheus-has-key', severity: 'attention' })
  await expectDone(site.run('up'))
  await hostOutput('node1', 'etcdctl put secret-key secret-value')

  // The key that 1.4.0 has handed out.
  await expectDone(runLocal('certs', 'issue', 'prometheus', '--out', join(site.folder, 'old')))
  expect(await warnings()).toContainEqual(keyWarning)

  const out = join(site.folder, 'monitoring')
  expect((await runLocal('monitoring', '--out', out)).code).toBe(3)
  expect((await runLocal('monitoring', '--out', out, '--yes')).stderr).toContain('certs revoke prometheus')
  expect(readdirSync(out)).toEqual(['etcd-dashboard.json', 'etcd-rules.yml', 'etcd-scrape.yml'])
  for (const name of readdirSync(out)) expect(readFileSync(join(out, name), 'utf8')).not.toMatch(/PRIVATE KEY|key_file/)

  // Another program has the port.
  const { address } = labHost('node2')
  await hostOutput('node2', `systemd-run --unit other --socket-property ListenStream=${address}:2381 sleep 600`)
  expect((await site.run('up')).stdout).toContain('"port-in-use"')
  await hostOutput('node2', 'systemctl stop other.socket')
  await expectDone(site.run('up'))
  await expectDone(site.run('certs revoke prometheus --yes'))
  expect(await warnings()).not.toContainEqual(keyWarning)
  await expectDone(site.run('plan --detailed-exitcode'))

  const { query } = await watch(site)
  expect(await query('up{job="etcd-test"} == 1')).toHaveLength(3)
  const socket = connect({ host: address, port: 2379, ...(await loadClients(site)).tls })
  const onClientPort = (await fetchMetricsText(socket, AbortSignal.timeout(30_000))).match(/^\w+/gm)
  socket.destroy()
  expect(onClientPort).toContain('etcd_server_has_leader')
  const scraped = async () => (await query('{member="node2"}')).map((labels) => labels['__name__'])
  await expect.poll(scraped, patiently).toEqual(expect.arrayContaining([...new Set(onClientPort)]))

  expect(await hostOutput('node2', "ss -Hltn 'sport = 2381'")).toMatch(new RegExp(`^LISTEN .* ${address}:2381 .*\n$`))
  expect(await (await fetch(`http://${address}:2381/metrics`)).text()).not.toMatch(/secret-(key|value)/)
  for (const path of ['v3/kv/range', 'v3/kv/put', 'v2/keys'])
    expect((await fetch(`http://${address}:2381/${path}`, { method: 'POST', body: '{"key":"YQ=="}' })).status).toBe(404)
})
