import { join } from 'node:path'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import type { Tls } from '../../instruments/grpc.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { putByToken, fetchToken } from '../auth/clients.ts'
import { pollAsOutsider } from '../auth/outsider.ts'
import { eventsOf, problemsOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'
import { auth, firstPassword, runWith } from './passwords.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 400_000 }
let site: Site
let tls: Tls

const older = (): string => join(site.folder, 'older.db')
const forget = (): Promise<string> => hostOutput('node1', 'etcdctl user passwd root', 'forgotten\nforgotten\n')

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, tls: { mode: 'server' }, auth })
  await runWith(site, firstPassword, ['up'])
  await runWith(site, firstPassword, ['snapshot save', older()])
  tls = { ca: (await loadClientTls(site, 'admin')).ca }
  await hostOutput('node1', 'etcdctl put before yes; etcdctl user add app:secret; etcdctl user grant-role app root')
  await forget()
}, 300_000)
afterAll(() => site.remove())

test('the advice of status replaces a forgotten password and loses no write, also after a kill', long, async () => {
  const { stdout } = await runWith(site, firstPassword, ['status'], 1)
  expect((JSON.parse(stdout) as ClusterStatus).members.map(({ version }) => version)).toEqual(
    hosts.map(() => usualRelease),
  )
  const advice = suggestionsOf(stdout).find((words) => words.includes('--reset-root')) ?? expect.fail(stdout)
  const options = { env: { ...site.env, ROOT_PASSWORD: 'second' }, timeoutMs: 200_000 }
  const follow = [...advice, '--yes', '--json']

  await hostOutput('node3', 'systemctl stop etcd')
  await expect.poll(() => fetchToken('node1', tls, 'app', 'secret'), { timeout: 60_000 }).toBeDefined()
  expect(problemsOf(await runEtcdDeploy(follow, options))).toMatchObject([{ code: 'quorum-at-risk' }])
  await hostOutput('node3', 'systemctl start etcd')

  const killed = await runEtcdDeploy(follow, { ...options, killAfter: 'stopping the member' })
  expect(killed.signal, killed.stdout).toBe('SIGKILL')
  const write = async (): Promise<string> =>
    putByToken('node3', tls, await fetchToken('node3', tls, 'app', 'secret'), 'during')
  await expect.poll(write, { timeout: 60_000 }).toBe('ok')
  const run = await runEtcdDeploy(follow, options)
  expect(run.code, run.stdout).toBe(0)
  expect(await fetchToken('node2', tls, 'root', 'second')).toBeDefined()
  for (const host of hosts) expect(await hostOutput(host, 'etcdctl get a z --keys-only')).toBe('before\n\nduring\n\n')
})

test('a restore says that it saves no snapshot, and brings back no earlier password of root', long, async () => {
  await hostOutput('node1', 'etcdctl user delete app')
  await forget()
  const outsider = pollAsOutsider(hosts, tls, { root: firstPassword })
  onTestFinished(() => outsider.stop())
  const run = await runWith(site, firstPassword, ['snapshot restore', '--replace', older(), '--yes'], 4)
  await outsider.expectNeverServed()
  expect(eventsOf(run, 'warning').map(({ code }) => code)).toEqual(
    expect.arrayContaining(['no-snapshot', 'user-locked']),
  )
  expect(await fetchToken('node2', tls, 'root', 'second')).toBeUndefined()
  await runWith(site, 'third', ['up'])
  expect(await fetchToken('node2', tls, 'root', 'third')).toBeDefined()
})
