import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { installEtcdctl, members, startOn } from './programs.ts'
import { clientStatus, clientWarnings } from './verdicts.ts'

const { address } = labHost('node4')
const urlOf = (name: NodeName): string => `https://${labHost(name).address}:2379`
const files = '--cacert /etc/app/ca.crt --cert /etc/app/app.crt --key /etc/app/app.key'
const patience = { timeout: 90_000, interval: 2000 }
const fine = { code: 0, warnings: '' }
let site: Site

beforeAll(async () => {
  await labReset(['node4'])
  const deliver = { to: [address, 'node1'], directory: '/etc/app' }
  site = await newCluster(members, {
    settings: { 'log-format': 'console' },
    tls: { clients: { app: { cn: 'app', deliver } } },
  })
  for (const host of ['node1', 'node4'] as const) {
    await installEtcdctl(host, usualRelease)
    await hostOutput(host, 'mv /var/tmp/etcdctl /usr/local/bin/app')
  }
}, 600_000)

afterAll(async () => {
  site.remove()
  await labReset([...members, 'node4'])
})

test('status names a client without the CA, but no health check', async () => {
  const checks = members.map((name) => `: </dev/tcp/${labHost(name).address}/2379`).join('; ')
  await startOn('node4', 'checks', `while :; do ${checks}; sleep 1; done`)
  await startOn('node4', 'app', `while :; do app --endpoints ${urlOf('node2')} get a; done`)
  const warnings = expect.stringMatching(
    `^client-rejected: the client ${address} .* to node2: it does not accept the member's certificate`,
  ) as string
  await expect.poll(() => clientStatus(site), patience).toEqual({ code: 4, warnings })
  await hostOutput('node4', 'systemctl stop app')
  await expect.poll(() => clientStatus(site), patience).toEqual(fine)
})

test("up names the client on a member's host whose listener it closes, and status does until the client is back", async () => {
  await watchFrom('node1', 'https://127.0.0.1:2379')
  await watchFrom('node4', urlOf('node1'))
  const { nodes } = site.inventory
  site.edit({ nodes: { ...nodes, node1: { address: labHost('node1').address, client: { loopback: false } } } })
  const local = `${labHost('node1').address} (app)`
  const [before, after] = (await warningsOf(0, 'up')).split('\n')
  expect(before).toContain(
    `client-at-risk: the members will close https://127.0.0.1:2379, which can cut off: ${local};`,
  )
  expect(after).toMatch(/^client-missing: /)
  expect(after).toContain(`s: ${local};`)
  expect((await clientStatus(site)).warnings).toContain(labHost('node1').address)

  await watchFrom('node1', urlOf('node1'))
  expect(await clientStatus(site)).toEqual(fine)
  await hostOutput('node1', 'systemctl stop app')
  expect(await warningsOf(0, 'up')).toBe('')
})

test('member remove names a client that knows only this member', async () => {
  await watchFrom('node4', urlOf('node3'))
  const warnings = await warningsOf(0, 'member remove', 'node3', '--yes', '--no-snapshot')
  expect(warnings).toMatch(`client-at-risk: node3 will stop serving, which can cut off: ${address} (app)`)
  expect(warnings).toMatch(/\nclient-missing: /)
})

test('auth enable exits with 4 if etcd keeps refusing a client', async () => {
  await startOn('node4', 'app', `while :; do app --endpoints ${urlOf('node2')} ${files} get a; sleep 0.2; done`)
  const { node3: _, ...nodes } = site.inventory.nodes
  site.edit({ nodes, auth: { users: {} } })
  const warnings = await warningsOf(4, 'auth enable', '--yes', '--allow-downtime')
  expect(warnings).toContain('client-rejected: etcd keeps refusing requests')
})

test('certs revoke exits with 0, and status names the client that still uses the certificate', async () => {
  await warningsOf(0, 'certs revoke', 'app', '--yes', '--allow-downtime')
  const revoked = expect.stringContaining('it has a revoked certificate') as string
  await expect.poll(async () => (await clientStatus(site)).warnings, patience).toEqual(revoked)
})

/** Starts a client that keeps its connection, and waits until it has one. */
async function watchFrom(host: NodeName, url: string): Promise<void> {
  await startOn(host, 'app', `exec app --endpoints ${url} ${files} watch a`)
  await expect.poll(() => hostOutput(host, 'ss -tnp state established'), patience).toContain('"app"')
}

async function warningsOf(code: number, ...words: string[]): Promise<string> {
  const run = await site.run(words, { timeoutMs: 300_000 })
  expect(run.code, eventText(run)).toBe(code)
  return clientWarnings(run)
}
