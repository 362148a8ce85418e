import { rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { labHost, type NodeName } from '../../lab/lab.ts'
import { clientsOf } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { admittingAtPeerPort } from '../support/peer-port.ts'
import {
  eventsOf,
  eventText,
  expectDone,
  notesOf,
  problemsOf,
  stoppedMembers,
  summaryOf,
} from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { tlsOf } from '../support/store.ts'
import { putByCertificate, putByToken, tokenOf } from './clients.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const password = 'Pa55word-of-db'
let site: Site
let token: string | undefined

afterAll(() => site.remove())

async function putsWithToken(): Promise<string[]> {
  const db = await tlsOf(site, 'db')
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
  expect(await putByCertificate('node1', await tlsOf(site, 'forgotten'), '/any')).toBe('ok')
})

test('auth enable lists the client without a user and the connected addresses, and asks', async () => {
  const recorder = await startRecorder({ ...(await clientsOf(site)), writers: 1 })
  const run = await site.run('auth enable').finally(() => recorder.abandon())
  expect([run.code, summaryOf(run).changed], eventText(run)).toEqual([3, []])
  const listed = eventsOf(run, 'warning').filter(({ code }) => code === 'client-without-login')
  expect(listed).toMatchObject([{ message: expect.stringContaining('forgotten has no user') }])
  expect(notesOf(run)).toContain(await ownAddress())
})

test('auth enable loses no write, and then clients have only their keys, and not the peer port', async () => {
  const recorder = await startRecorder({ ...(await clientsOf(site)), writers: 2 })
  const run = await site.run(['auth enable', '--yes'])
  const report = await recorder.stop()
  expect(run.code, eventText(run)).toBe(0)
  expectUnharmed(report)
  expect(stoppedMembers(run).toSorted()).toEqual(hosts)
  const [db, forgotten] = [await tlsOf(site, 'db'), await tlsOf(site, 'forgotten')]
  token = await tokenOf('node1', db, 'db', password)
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

test('auth rotate-key ends all logins, and is the way out if pki/ lacks the key', async () => {
  rmSync(join(site.pki, 'test/auth/token-key.json'))
  expect(problemsOf(await site.run('up'))).toMatchObject([{ code: 'token-key-unknown' }])
  await expectDone(site.run(['auth rotate-key', '--yes']))
  expect(await putsWithToken()).toEqual(hosts.map(() => expect.stringContaining('invalid auth token')))
  token = await tokenOf('node3', await tlsOf(site, 'db'), 'db', password)
  expect(await putsWithToken()).toEqual(['ok', 'ok', 'ok'])
  await expectDone(site.run('status'))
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
