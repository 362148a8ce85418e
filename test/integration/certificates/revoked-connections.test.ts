import { afterAll, beforeAll, expect, test } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { expectAccepted, expectRefused } from '../support/expect-accepted.ts'
import {
  eventsOf,
  eventText,
  expectDone,
  notesOf,
  problemsOf,
  stoppedMembers,
  summaryOf,
} from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { clientLeaf, loadClientTls } from '../support/store.ts'
import { closeAll, connectGrpc, watchThroughGateway } from './open-watches.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const names = ['stays', 'watcher', 'held', 'leaves', 'listed', 'paused']
const tls = { clients: Object.fromEntries(names.map((name) => [name, { cn: name }])) }
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, tls })
  await expectDone(site.run('up'))
}, 300_000)

afterAll(() => {
  closeAll()
  site.remove()
})

test('ends the connections over gRPC and the gateway, restarts only their members, and a rerun restarts none', async () => {
  const watcher = await loadClientTls(site, 'watcher')
  const connections = [await watchThroughGateway('node1', watcher), await connectGrpc('node2', watcher)]
  const run = await expectCode(0, 'certs revoke', 'watcher')
  expect(stoppedMembers(run).toSorted()).toEqual(['node1', 'node2'])
  expect(connections.map(({ isOpen }) => isOpen())).toEqual([false, false])
  await connectGrpc('node1', await loadClientTls(site, 'stays'))
  expect(summaryOf(await expectCode(0, 'certs revoke', 'watcher'))).toMatchObject({ changed: [], restarted: [] })
  closeAll()
}, 300_000)

test('while a member is down, status names the open connections, and the same command ends them later', async () => {
  const [held, stays] = [await loadClientTls(site, 'held'), await loadClientTls(site, 'stays')]
  const [connection, leaving] = [await connectGrpc('node1', held), await connectGrpc('node2', stays)]
  await hostOutput('node3', 'systemctl stop etcd')
  expect(warningCodes(await expectCode(3, 'certs revoke', 'held'))).toContain('revoked-yet-connected')
  await expectRefused(['node1', 'node2'], held)
  await expectCode(0, 'start')
  expect((await expectCode(4, 'status')).stdout).toContain('may still be connected to node1, node2')
  // node2 now has only a connection that is newer than the revocation.
  leaving.close()
  const newer = await connectGrpc('node2', stays)
  expect(stoppedMembers(await expectCode(0, 'certs revoke', 'held'))).toEqual(['node1'])
  expect([connection.isOpen(), newer.isOpen()]).toEqual([false, true])
  await expectCode(0, 'status')
  closeAll()
}, 300_000)

test('up ends the connections of a certificate in tls.revoked, and plan names the restart', async () => {
  const connection = await connectGrpc('node3', await loadClientTls(site, 'listed'))
  site.edit({ tls: { ...tls, revoked: [(await clientLeaf(site, 'listed')).serial] } })
  const { stdout } = await expectCode(0, 'plan')
  expect(stdout.match(/"takesDown": ?"\w+"/g)).toEqual([expect.stringContaining('node3')])
  expect(stoppedMembers(await expectCode(0, 'up'))).toEqual(['node3'])
  expect(connection.isOpen()).toBe(false)
  await expectCode(0, 'plan', '--detailed-exitcode')
}, 300_000)

test("rotate-certs restarts nobody, an older pki/ is told so, and --previous ends a client's and an admin's old key", async () => {
  const [previous, admin] = [await loadClientTls(site, 'leaves'), await loadClientTls(site, 'admin')]
  const older = await newSite({ ...site.inventory, nodes: hosts, from: site })
  const ofAdmin = await connectGrpc('node2', admin)
  const rotated = await expectCode(0, 'rotate-certs')
  expect(summaryOf(rotated).restarted).toEqual([])
  expect(notesOf(rotated)).toContain('certs revoke leaves --previous')
  expect(stoppedMembers(await expectCode(0, 'certs revoke', 'admin', '--previous'))).toEqual(['node2'])
  expect(ofAdmin.isOpen()).toBe(false)

  const list = await hostOutput('node1', 'sha256sum /etc/etcd/tls/client.crl')
  for (const command of ['up', 'rotate-certs', ['certs revoke', 'stays']])
    expect(problemsOf(await older.run(command))[0]).toMatchObject({ code: 'pki-outdated' })
  for (const command of ['status', 'certs list']) {
    const { stdout, stderr } = await older.run(command)
    expect(stdout + stderr).toContain('another controller has replaced its admin certificate')
  }
  older.remove()
  expect(await hostOutput('node1', 'sha256sum /etc/etcd/tls/client.crl')).toBe(list)

  await expectAccepted(hosts, previous)
  await expectCode(0, 'certs revoke', 'leaves', '--previous', '--yes')
  await expectRefused(hosts, previous)
  await expectAccepted(hosts, await loadClientTls(site, 'leaves'))
}, 300_000)

test('during a paused operation the revocation takes effect, and no member restarts', async () => {
  await expectCode(0, 'rotate-certs', '--ca', '--no-snapshot')
  const paused = await loadClientTls(site, 'paused', 1)
  await connectGrpc('node1', paused)
  const run = await expectCode(3, 'certs revoke', 'paused')
  expect(problemsOf(run)).toMatchObject([{ code: 'operation-unfinished' }])
  expect(summaryOf(run).restarted).toEqual([])
  await expectRefused(hosts, paused)
}, 300_000)

async function expectCode(code: number, ...words: string[]): Promise<Run> {
  const run = await site.run(words)
  expect(run.code, eventText(run) + run.stdout.slice(-3000)).toBe(code)
  return run
}

function warningCodes(run: Run): (string | undefined)[] {
  return eventsOf(run, 'warning').map(({ code }) => code)
}
