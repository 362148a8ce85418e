import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { fetchToken } from '../auth/clients.ts'
import { newCluster } from '../support/new-cluster.ts'
import { configurePatroni, currentPatroni, expectStillLeads, installPatroni } from '../support/patroni.ts'
import { eventsOf, eventText, expectDone, problemsOf, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'
import { readSettingsFor } from './programs.ts'

const passwords = { FIRST: 'first-Pa55word', SECOND: 'second-Pa55word' }
const roles = { patroni: { readWrite: ['/service/'] } }
const first = { patroni: { roles: ['patroni'], password: { env: 'FIRST' } } }
const second = { patroni2: { roles: ['patroni'], password: { env: 'SECOND' } } }
const reloadWith = ['systemctl', 'try-reload-or-restart', 'patroni']
const deliver = { to: [labHost('node4').address], directory: '/etc/patroni/etcd', owner: 'postgres', reloadWith }
let site: Site

describe.runIf(debianMissing() === undefined)('the password of Patroni', { timeout: 400_000 }, () => {
  beforeAll(async () => {
    await labReset(['node4'])
    await installPatroni('node4', currentPatroni)
    site = await newCluster(['node1'], { tls: { clients: { patroni: { cn: false, deliver } } }, auth: { roles } })
    Object.assign(site.env, passwords)
    site.edit({ auth: { roles, users: first } })
    await expectDone(site.run('up'))
    await configure('patroni', passwords.FIRST)
    await hostOutput('node4', 'systemctl daemon-reload; systemctl start patroni')
  }, 900_000)

  afterAll(async () => {
    site.remove()
    await labReset(['node4'])
  })

  test('is not changed without consent, and neither is anything else', async () => {
    await expectStillLeads('node4')
    const env = { FIRST: 'another-Pa55word' }
    const before = site.inventory
    site.edit({ settings: { 'snapshot-count': 5000 } })
    expect((await site.run('plan', { env })).stdout).toContain('up asks first')
    expectRefused(await site.run(['up', '--allow-downtime'], { env }))
    site.edit({ settings: before.settings ?? {} })
    expectRefused(await site.run('auth enable', { env }))
    for (const patroni of [{ roles: ['patroni'] }, { ...first.patroni, roles: [] }]) {
      site.edit({ auth: { roles, users: { patroni } } })
      expectRefused(await site.run('up'))
    }
    site.edit({ auth: { roles, users: first } })
    expect(await logsIn('patroni', passwords.FIRST)).toBe(true)
  })

  test('is replaced by a second user, as in the manual, and the primary is never demoted', async () => {
    const processes = 'head -n 1 /var/lib/postgresql/db/postmaster.pid; systemctl show patroni -p MainPID'
    const before = await hostOutput('node4', processes)
    site.edit({ auth: { roles, users: { ...first, ...second } } })
    await expectDone(site.run('up'))

    await configure('patroni2', passwords.SECOND)
    await hostOutput('node4', 'systemctl reload patroni')
    await expectStillLeads('node4')

    site.edit({ auth: { roles, users: second } })
    expectRefused(await site.run('up'))
    const run = await site.run(['up', '--yes'])
    expect(run.code, eventText(run)).toBe(0)
    expect(eventsOf(run, 'warning')).toEqual([])
    await expectStillLeads('node4')
    expect(await hostOutput('node4', processes)).toBe(before)
    expect(await logsIn('patroni', passwords.FIRST)).toBe(false)
    await expectDone(site.run('status'))
  })

  test('if it is changed with consent, up and status exit with 4 until Patroni has it', async () => {
    site.env['SECOND'] = 'third-Pa55word'
    const run = await site.run(['up', '--yes'])
    expect(run.code, eventText(run)).toBe(4)
    expect(eventsOf(run, 'warning').map(({ code }) => code)).toContain('login-failing')
    expect(await site.run('status')).toMatchObject({ code: 4, stdout: expect.stringContaining('login-failing') })

    await configure('patroni2', 'third-Pa55word')
    await hostOutput('node4', 'systemctl reload patroni')
    await expect.poll(async () => (await site.run('status')).code, { timeout: 150_000, interval: 15_000 }).toBe(0)
  })
})

/** With Patroni's default cycle of 10 s. */
async function configure(user: string, password: string): Promise<void> {
  const etcd = (await readSettingsFor(site, 'patroni', '--user', user)).replace('PASSWORD', password)
  await configurePatroni('node4', { name: 'db1', etcd, dcs: { loop_wait: 10, ttl: 50, retry_timeout: 20 } })
}

async function logsIn(user: string, password: string): Promise<boolean> {
  return (await fetchToken('node1', await loadClientTls(site, 'patroni'), user, password)) !== undefined
}

function expectRefused(run: Run): void {
  expect(run.code, eventText(run)).toBe(3)
  expect(problemsOf(run)).toMatchObject([{ code: 'input-needed', next: expect.arrayContaining(['--yes answers it.']) }])
  expect(summaryOf(run).changed).toEqual([])
}
