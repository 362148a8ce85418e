import { afterAll, beforeAll, expect, test } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { eventText, problemsOf, problemText, stoppedMembers, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { clientLeaf, loadClientTls } from '../support/store.ts'
import { closeAll, connectGrpc } from './open-watches.ts'

// The keys of hosts and controllers, in a cluster with shared state.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const env = { ETCD_STATE_PASSPHRASE: 'gulf-tidbit-overdue-snare-woven-clamp' }
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } } })
  await expectCode(site, 0, 'up')
}, 300_000)

afterAll(() => {
  closeAll()
  site.remove()
})

test('a controller whose admin certificate is revoked is told to fetch the state, or does so', async () => {
  const older = await newSite({ ...site.inventory, nodes: hosts, from: site })
  await expectCode(site, 0, 'rotate-certs')
  const list = await hostOutput('node1', 'sha256sum /etc/etcd/tls/client.crl')
  const status = await older.run('status')
  expect(status.code, status.stdout).toBe(4)
  expect(status.stdout).toMatch(/has replaced its admin certificate[^]*state fetch/)
  const up = await older.run('up')
  expect(up.code, eventText(up)).not.toBe(0)
  expect(problemText(up)).toMatch(/ETCD_STATE_PASSPHRASE|state fetch/)
  await hostOutput('node1', 'etcdctl put a 1')
  // These use the certificates of the hosts.
  for (const words of [
    ['keys get', 'a'],
    ['snapshot save', `${older.folder}/now.db`],
  ])
    expect((await older.run(words)).code, words[0]).toBe(0)
  await expectCode(older, 0, 'status')
  expect(summaryOf(await expectCode(older, 0, 'up')).changed).toEqual([])
  expect(await hostOutput('node1', 'sha256sum /etc/etcd/tls/client.crl')).toBe(list)
  older.remove()
}, 300_000)

test('up ends the connections of a replaced key that tls.revoked names', async () => {
  const connection = await connectGrpc('node3', await loadClientTls(site, 'admin'))
  const { serial } = await clientLeaf(site, 'admin')
  await expectCode(site, 0, 'rotate-certs', '--only', 'client')
  site.edit({ tls: { revoked: [serial] } })
  expect(stoppedMembers(await expectCode(site, 0, 'up'))).toEqual(['node3'])
  expect(connection.isOpen()).toBe(false)
}, 300_000)

test('a member that stays gets new keys from up, which then ends the connections of its old ones', async () => {
  const connection = await connectGrpc('node2', await loadClientTls(site, 'admin@node1'))
  const run = await expectCode(site, 3, 'certs revoke', 'node1', '--yes')
  expect(eventText(run)).toMatch(/revoked-yet-connected.*etcd-deploy up/)
  expect(stoppedMembers(await expectCode(site, 0, 'up'))).toEqual(['node2'])
  expect(connection.isOpen()).toBe(false)
}, 300_000)

test('the name of a host that has left ends its connections, in a cluster of two only with consent', async () => {
  const connection = await connectGrpc('node1', await loadClientTls(site, 'admin@node3'))
  expect(summaryOf(await expectCode(site, 0, 'member remove', 'node3', '--yes')).restarted).toEqual([])
  const refused = await expectCode(site, 3, 'certs revoke', 'node3')
  expect(JSON.stringify(problemsOf(refused))).toContain('--allow-downtime')
  expect(connection.isOpen()).toBe(true)
  expect(stoppedMembers(await expectCode(site, 0, 'certs revoke', 'node3', '--allow-downtime'))).toEqual(['node1'])
  expect(connection.isOpen()).toBe(false)
  expect(summaryOf(await expectCode(site, 0, 'certs revoke', 'node3')).changed).toEqual([])
}, 300_000)

async function expectCode(controller: Site, code: number, ...words: string[]): Promise<Run> {
  const run = await controller.run(words, { env })
  expect(run.code, eventText(run) + run.stdout.slice(-3000)).toBe(code)
  return run
}
