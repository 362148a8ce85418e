import { rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'

import { afterAll, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { clientWarnings } from '../clients/verdicts.ts'
import { warningsOf } from '../support/backups.ts'
import { loadClients } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { admittingAtPeerPort } from '../support/peer-port.ts'
import { eventsOf, eventText, expectDone, problemsOf, stoppedMembers, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'
import { listUsersByToken, putByCertificate, putByToken, fetchToken } from './clients.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const password = 'Pa55word-of-db'
let site: Site
let token: string | undefined
let adminToken: string | undefined

afterAll(() => site.remove())

async function putsWithToken(): Promise<string[]> {
  const db = await loadClientTls(site, 'db')
  return Promise.all(hosts.map((host) => putByToken(host, db, token, '/service/x')))
}

test('up creates the users of a running cluster, but restarts no member and leaves authentication off', async () => {
  site = await newCluster(hosts, { tls: { clients: { db: { cn: false }, forgotten: { cn: 'forgotten' } } } })
  site.env['DB_PASSWORD'] = password
  const users = { db: { roles: ['db'], password: { env: 'DB_PASSWORD' } } }
  site.edit({ auth: { roles: { db: { readWrite: ['/service/'] } }, users } })
  const run = await site.run('up')
  expect([run.code, summaryOf(run).restarted], eventText(run)).toEqual([0, []])
  expect(eventsOf(run, 'warning').map(({ code }) => code)).toContain('auth-off')
  expect(await putByCertificate('node1', await loadClientTls(site, 'forgotten'), '/any')).toBe('ok')
})

test('auth enable lists the client without a user and the connected addresses, and asks', async () => {
  const recorder = await startRecorder({ ...(await loadClients(site)), writers: 1 })
  const run = await site.run('auth enable').finally(() => recorder.abandon())
  expect([run.code, summaryOf(run).changed], eventText(run)).toEqual([3, []])
  const listed = eventsOf(run, 'warning').filter(({ code }) => code === 'client-without-login')
  expect(listed).toMatchObject([{ message: expect.stringContaining('forgotten has no user') }])
  expect(clientWarnings(run)).toContain(await ownAddress())
})

test('auth enable loses no write, and then clients have only their keys, and not the peer port', async () => {
  const recorder = await startRecorder({ ...(await loadClients(site)), writers: 2 })
  const run = await site.run(['auth enable', '--yes'])
  const report = await recorder.stop()
  expect(run.code, eventText(run)).toBe(0)
  expectUnharmed(report)
  expect(stoppedMembers(run).toSorted()).toEqual(hosts)
  const [db, forgotten] = [await loadClientTls(site, 'db'), await loadClientTls(site, 'forgotten')]
  token = await fetchToken('node1', db, 'db', password)
  expect(await putByToken('node2', db, token, '/other')).toContain('permission denied')
  expect(await putByCertificate('node1', forgotten, '/any')).toContain('permission denied')
  for (const client of [db, forgotten]) expect(await admittingAtPeerPort(hosts, client)).toEqual([])
})

test('a login survives a renewal without the password, and the replacement of the member that gave it', async () => {
  const env = { DB_PASSWORD: undefined }
  await expectDone(site.run('rotate-certs', { env }))
  await expectDone(site.run(['member replace', 'node1', '--yes', '--no-snapshot'], { env }))
  expect(await putsWithToken()).toEqual(['ok', 'ok', 'ok'])
})

test('a new password leaves the token of an administrator valid, and plan and up say so', async () => {
  const { roles = {}, users } = site.inventory.auth ?? {}
  const withAdmin = { ...users, admin: { roles: ['root'], password: { env: 'ADMIN_PASSWORD' } } }
  site.edit({ auth: { roles, users: withAdmin } })
  site.env['ADMIN_PASSWORD'] = 'first-of-admin'
  const advice = /earlier logins of admin:.*\n.*etcd-deploy auth rotate-key/
  expect(warningsOf(await site.run('up'))).not.toMatch(advice)
  const db = await loadClientTls(site, 'db')
  adminToken = await fetchToken('node1', db, 'admin', 'first-of-admin')
  site.env['ADMIN_PASSWORD'] = 'second-of-admin'
  for (const command of ['plan', ['up', '--yes']]) expect(warningsOf(await site.run(command))).toMatch(advice)
  expect(await listUsersByToken('node2', db, adminToken)).toBe('ok')

  // Only a login shows a password that was changed by hand.
  await hostOutput('node1', 'etcdctl user passwd admin --interactive=false', 'third-of-admin\n')
  expect(problemsOf(await site.run('auth enable'))).toMatchObject([{ code: 'input-needed' }])
  expect(warningsOf(await site.run(['auth enable', '--yes']))).toMatch(advice)
})

test('auth rotate-key ends all logins, and is the way out if pki/ lacks the key', async () => {
  rmSync(join(site.pki, 'test/auth/token-key.json'))
  expect(problemsOf(await site.run('up'))).toMatchObject([{ code: 'token-key-unknown' }])
  site.edit({ auth: { ...site.inventory.auth, tokenTtl: '2d' } })
  await expectDone(site.run(['auth rotate-key', '--yes']))
  expect(await listUsersByToken('node2', await loadClientTls(site, 'db'), adminToken)).toContain('invalid auth token')
  expect(await putsWithToken()).toEqual(hosts.map(() => expect.stringContaining('invalid auth token')))
  token = await fetchToken('node3', await loadClientTls(site, 'db'), 'db', password)
  expect(await putsWithToken()).toEqual(['ok', 'ok', 'ok'])
  const { exp } = JSON.parse(Buffer.from(token?.split('.')[1] ?? '', 'base64url').toString()) as { exp: number }
  expect((exp - Date.now() / 1000) / 86_400).toBeCloseTo(2, 1)
  await expectDone(site.run('status'))
})

test('auth enable warns before it changes the kind of tokens, and status while the members differ', async () => {
  site.edit({ settings: { 'auth-token': 'simple' } })
  await expectDone(site.run('up'))
  site.edit({ settings: {} })
  const killed = await site.run('auth enable', { killAfter: '"change-end".*"what":"restart' })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
  expect(eventsOf(killed, 'warning').map(({ code }) => code)).toContain('guessable-tokens')
  const statusCodes = async () => {
    const { exitCode, warnings } = JSON.parse((await site.run('status')).stdout) as ClusterStatus
    return [exitCode, ...warnings.map(({ code }) => code)]
  }
  expect(await statusCodes()).toEqual(expect.arrayContaining([4, 'guessable-tokens']))
  await expectDone(site.run('up'))
  expect(await statusCodes()).not.toContain('guessable-tokens')
})

/** The address from which this machine connects to the hosts. */
function ownAddress(): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(22, labHost('node1').address, () => {
      resolve(socket.localAddress ?? 'no address')
      socket.destroy()
    }).on('error', reject)
  })
}
