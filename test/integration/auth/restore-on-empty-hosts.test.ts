import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { Tls } from '../../instruments/grpc.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { long } from '../recovery/lost-quorum.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'
import { putByToken, fetchToken } from './clients.ts'

const users = { hand: { roles: ['root'], password: 'keep' as const }, db: { roles: ['root'], password: { env: 'DB' } } }
const withPassword = { env: { DB: 'managed' } }
let site: Site
let tls: Tls

const file = (name: string): string => join(site.folder, `${name}.db`)
const isOpen = async (): Promise<boolean> => (await putByToken('node1', tls, undefined, 'key')) === 'ok'
const logsIn = async (user: string, password: string): Promise<boolean> =>
  (await fetchToken('node1', tls, user, password)) !== undefined
const warned = (run: Run, code: string): string[] =>
  eventsOf(run, 'warning').flatMap((each) => (each.code === code ? each.message : []))

/** No restore has the variable with the password of db. */
async function restore(name: string, code: number, ...options: string[]): Promise<Run> {
  const run = await site.run(['snapshot restore', file(name), '--yes', ...options])
  expect(run.code, eventText(run)).toBe(code)
  return run
}

// The tests depend on each other.
beforeAll(async () => {
  site = await newCluster(['node1'], { tls: { clients: { app: { cn: false } } } })
  tls = await loadClientTls(site, 'app')
  await hostOutput('node1', 'etcdctl user add hand:first')
  await expectDone(site.run(['snapshot save', file('open')]))
})
afterAll(() => site.remove())

test('authentication that was never on stays off, and a password stays', long, async () => {
  site.edit({ auth: { users } })
  await labReset(['node1'])
  expect(warned(await restore('open', 0, '--replace'), 'auth-off')).toHaveLength(1)
  expect(await isOpen()).toBe(true)
  await expectDone(site.run(['auth enable', '--yes', '--allow-downtime'], withPassword))
  expect([await isOpen(), await logsIn('hand', 'first')]).toEqual([false, true])
})

test('after down, the passwords that the cluster had at its end stay', long, async () => {
  await expectDone(site.run(['snapshot save', file('closed')]))
  await expectDone(site.run(['down', '--yes']))
  await restore('closed', 0)
  expect([await logsIn('hand', 'first'), await logsIn('db', 'managed')]).toEqual([true, true])
})

test('data from before auth enable does not open the cluster', long, async () => {
  await labReset(['node1'])
  await restore('open', 4, '--replace')
  expect([await isOpen(), await logsIn('hand', 'first')]).toEqual([false, false])
})

test('after the loss of the host, only a password that pki/ knows to be current stays', long, async () => {
  site.remove()
  site = await newCluster(['node1'], { tls: { clients: { app: { cn: false } } } })
  tls = await loadClientTls(site, 'app')
  await hostOutput('node1', 'etcdctl user add hand:first')
  site.edit({ auth: { users } })
  await expectDone(site.run(['auth enable', '--yes', '--allow-downtime'], withPassword))
  await expectDone(site.run(['snapshot save', file('closed')]))
  await hostOutput('node1', 'echo second | etcdctl user passwd hand --interactive=false')
  await labReset(['node1'])
  expect(warned(await restore('closed', 4, '--replace'), 'user-locked')).toEqual([expect.stringContaining('user hand')])
  expect([await logsIn('hand', 'first'), await logsIn('db', 'managed')]).toEqual([false, true])
})
