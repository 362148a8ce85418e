import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { KvClient } from '#etcd/kv/client.ts'
import { Grpc } from '#etcd/kv/grpc.ts'
import { hostOutput, labHost, labReset, onHost } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { startOn } from '../clients/programs.ts'
import { eventsOf, eventText, expectDone, problemsOf, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'

const long = { timeout: 300_000 }
const reader = { roles: ['reader'] }
const roles = { reader: { read: ['/app/'] } }
let site: Site

beforeAll(async () => {
  await labReset(['node1', 'node2'])
  // This release has no users without a password.
  site = await newSite({ nodes: ['node1'], version: labRelease['3.3'], tls: { clients: { app: { cn: false } } } })
})
afterAll(() => site.remove())

test('a new cluster is refused if a member would act as a user, or a password is blank', async () => {
  site.edit({ auth: { roles, users: { node1: reader } } })
  for (const command of ['plan', 'up']) {
    const run = await site.run(command)
    expect([run.code, problemsOf(run)], eventText(run)).toMatchObject([3, [{ code: 'member-is-user' }]])
  }
  const file = join(site.folder, 'blank')
  site.edit({ auth: { roles, users: { app: { ...reader, password: { file } } } } })
  for (const blank of ['', ' \n']) {
    writeFileSync(file, blank, { mode: 0o600 })
    expect((await site.run('up')).code).toBe(2)
  }
  expect(existsSync(site.pki)).toBe(false)
})

test('no user has the empty password, whether few or many are created', long, async () => {
  const few = { plain: reader, 'system:few': reader }
  site.edit({ auth: { roles, users: { plain: reader } } })
  await expectDone(site.run('up'))
  site.edit({ auth: { roles, users: few } })
  await expectDone(site.run('up'))
  const many = Object.fromEntries(Array.from({ length: 17 }, (_, index) => [`system:u${index}`, reader]))
  site.edit({ auth: { roles, users: { ...few, ...many, last: reader } } })
  await expectDone(site.run('up'))
  const kv = new KvClient(await grpcToNode1())
  onTestFinished(() => kv.close())
  for (const user of ['root', 'plain', 'system:few', 'system:u0', 'last'])
    expect(await kv.acceptsLogin(user, new Secret('')), user).toBe(false)
  await hostOutput('node1', 'etcdctl user add control:')
  expect(await kv.acceptsLogin('control', new Secret(''))).toBe(true)
  await hostOutput('node1', 'etcdctl user delete control')
})

test('an existing cluster gives exit code 4 until the user is gone, and admits no such node', long, async () => {
  const { auth, nodes } = site.inventory
  site.edit({ auth: { roles, users: { ...auth?.users, node1: reader, node2: reader } } })
  const run = await site.run('up')
  expect(run.code, eventText(run)).toBe(4)
  expect(eventsOf(run, 'warning').filter(({ code }) => code === 'member-is-user')).toMatchObject([{ host: 'node1' }])
  expect(await site.run('status')).toMatchObject({ code: 4, stdout: expect.stringContaining('member-is-user') })

  site.edit({ nodes: { ...nodes, node2: { address: labHost('node2').address } } })
  const added = await site.run(['member add', 'node2', '--yes'])
  expect([added.code, problemsOf(added)], eventText(added)).toMatchObject([3, [{ code: 'member-is-user' }]])
  expect(summaryOf(added).changed).toEqual([])

  site.edit({ nodes, auth: { roles, users: { ...auth?.users } } })
  await expectDone(site.run(['up', '--yes']))
  expect((await site.run('status')).stdout).not.toContain('member-is-user')
})

test('a client that logs in every 10 s is noticed after the deletion of its user', long, async () => {
  await hostOutput('node1', 'etcdctl user add job:Pa55word')
  await startOn('node1', 'app', 'while :; do etcdctl --user job:Pa55word user get job; sleep 10; done')
  onTestFinished(async () => void (await onHost('node1', 'systemctl stop app')))
  const run = await site.run(['up', '--yes'])
  expect([run.code, eventText(run)]).toEqual([4, expect.stringContaining('login-failing')])
  expect(await site.run('status')).toMatchObject({ code: 4, stdout: expect.stringContaining('login-failing') })
})

/** etcdctl cannot log in with a name that has a colon. */
async function grpcToNode1(): Promise<Grpc> {
  const tls = await loadClientTls(site, 'app')
  const socket = connect({ host: labHost('node1').address, port: 2379, ALPNProtocols: ['h2'], ...tls })
  await once(socket, 'secureConnect')
  return new Grpc('node1', socket, new AbortController().signal)
}
