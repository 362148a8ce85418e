import { existsSync } from 'node:fs'

import { afterAll, describe, expect, onTestFinished, test } from 'vitest'

import type { AuthOptions } from '#inventory/define.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, onHost } from '../../lab/lab.ts'
import { run as runProgram } from '../../lab/process.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { eventsOf, eventText, expectDone, problemText, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'
import { cases, isReleaseRun } from '../support/tier.ts'
import { putByCertificate, putByToken, fetchToken } from './clients.ts'

const [first, second] = [`it's a "$HOME" \\n ü`, 'second-Pa55word']
const tls = { clients: { db: { cn: false as const }, app: { cn: 'system:app' } } }
const auth = {
  roles: { db: { readWrite: ['/service/'] }, app: { read: ['/app/'], write: [{ key: '/app/' }, { key: '-one' }] } },
  users: { db: { roles: ['db'], password: { env: 'DB_PASSWORD' } }, 'system:app': { roles: ['app'] } },
} satisfies AuthOptions

const changesOf = (run: Run): string[] => eventsOf(run, 'change-begin').map(({ what }) => what)

describe.each(cases([usualRelease], [labRelease['3.4'], '3.5.30', newestRelease]))(
  'a new cluster of %s with auth',
  (version) => {
    let site: Site
    const login = async (password: string, user = 'db') =>
      fetchToken('node1', await loadClientTls(site, 'db'), user, password)
    const putAsApp = async (key: string) => putByCertificate('node1', await loadClientTls(site, 'app'), key)

    afterAll(() => site.remove())

    test('is refused without the password of a user, before anything is made', async () => {
      await labReset(['node1'])
      site = await newSite({ nodes: ['node1'], version, tls, auth })
      const run = await site.run('up')
      expect([run.code, problemText(run)]).toEqual([2, expect.stringContaining('DB_PASSWORD')])
      expect(existsSync(site.pki)).toBe(false)
      site.env['DB_PASSWORD'] = first
      expect((await site.run('plan')).stdout).toContain('turn authentication on')
    })

    test('has authentication on after its first up, also if that was killed, and each client has only its keys', async () => {
      const killed = await site.run('up', {
        onStart: (child) =>
          child.stdout?.on('data', (text) => String(text).includes('create the role db') && child.kill('SIGKILL')),
      })
      expect(killed.signal).toBe('SIGKILL')
      await expectDone(site.run('up'))
      const [db, token] = [await loadClientTls(site, 'db'), await login(first)]
      expect(await putByToken('node1', db, token, '/service/x')).toBe('ok')
      expect(await putByToken('node1', db, token, '/service')).toContain('permission denied')
      expect(await putByToken('node1', db, undefined, '/service/x')).toMatch(/user name is empty|permission denied/)
      expect([await putAsApp('-one'), await putAsApp('/app/')]).toEqual(['ok', 'ok'])
      for (const key of ['-one2', '/app/x', '/service/x']) expect(await putAsApp(key)).toContain('permission denied')

      expect(summaryOf(await site.run('up'))).toMatchObject({ changed: [], commands: { node1: 2 } })
      expect(await putByToken('node1', db, token, '/service/x')).toBe('ok')
      const status = await site.run('status', { env: { DB_PASSWORD: undefined } })
      expect(status.code, status.stdout).toBe(0)
      expect(JSON.parse(status.stdout).auth).toMatchObject({
        enabled: true,
        notChecked: [{ what: 'the password of db' }],
      })
      expect(status.stdout.includes('roles-bypassed')).toBe([labRelease['3.4'], '3.5.30'].includes(version))
    })

    test('status reports an edit of the inventory as drift, and up applies only that', async () => {
      site.env['DB_PASSWORD'] = second
      const app = { readWrite: ['/app/', { from: 'a', to: 'c' }], read: ['', { key: '/app/' }] }
      site.edit({ auth: { ...auth, roles: { ...auth.roles, app } } })
      const status = await site.run('status')
      expect(status.code).toBe(4)
      const drift = (JSON.parse(status.stdout) as { auth: { differences: { what: string }[] } }).auth.differences
      expect(drift.map(({ what }) => what)).toContain('change the password of db')
      const run = await site.run(['up', '--yes'])
      expect(changesOf(run), eventText(run)).toEqual(drift.map(({ what }) => what))
      expect([await login(first), await login(second)]).toEqual([undefined, expect.any(String)])
      expect([await putAsApp('/app/x'), await putAsApp('b')]).toEqual(['ok', 'ok'])
      for (const key of ['-one', 'c']) expect(await putAsApp(key)).toContain('permission denied')
      await expectDone(site.run('auth list'))
    })

    test('a user that the inventory does not name is deleted only with consent, and can be declared instead', async () => {
      await hostOutput(
        'node1',
        'etcdctl user add bob --no-password; etcdctl user add eve --no-password; etcdctl role add old',
      )
      const { users } = site.inventory.auth ?? {}
      site.env['BOB_PASSWORD'] = second
      site.edit({
        auth: {
          ...site.inventory.auth,
          users: { ...users, bob: { roles: ['db'], password: { env: 'BOB_PASSWORD' } } },
        },
      })
      const refused = await site.run('up', { env: { BOB_PASSWORD: undefined } })
      expect([refused.code, problemText(refused)]).toEqual([3, expect.stringContaining('the user eve, the role old')])
      expect(changesOf(refused)).toEqual([])
      expect(changesOf(await site.run(['up', '--yes']))).toEqual([
        'give the role db to bob',
        'delete the user eve',
        'delete the role old',
        'set the password of bob, unless etcd has it already',
      ])
      expect(await login(second, 'bob')).toEqual(expect.any(String))
    })

    test('status warns of a user whose rights the gateway gives to every client', async () => {
      await hostOutput('node1', 'etcdctl user add node1 --no-password; etcdctl user grant-role node1 db')
      expect((await site.run('status')).stdout).toContain('member-is-user')
      await hostOutput('node1', 'etcdctl user delete node1')
    })

    test('after auth disable, status reminds and up leaves it off, until auth enable', async () => {
      await expectDone(site.run(['auth disable', '--yes']))
      await expectDone(site.run('up'))
      expect(await putAsApp('/service/x')).toBe('ok')
      expect(await site.run('status')).toMatchObject({ code: 4, stdout: expect.stringContaining('auth-off') })
      const enabled = await site.run(['auth enable', '--yes'])
      expect(changesOf(enabled), eventText(enabled)).toEqual(['turn authentication on'])
      expect(await putAsApp('/service/x')).toContain('permission denied')
    })

    test('no password is in a log, in pki/ or on the host', async () => {
      expect((await runProgram('grep', ['-rlF', second, site.folder])).stdout).toBe('')
      const search = `read -r word; journalctl -a | grep -F "$word"; grep -rlsF "$word" /run/etcd-deploy /etc /var/lib/etcd-deploy /tmp`
      expect((await onHost('node1', search, `${second}\n`)).stdout).toBe('')
    })
  },
)

if (!isReleaseRun)
  test('the end of the login by certificate replaces a password of root only with consent', async () => {
    await labReset(['node1'])
    const site = await newSite({ nodes: ['node1'], auth: {} })
    onTestFinished(() => site.remove())
    await expectDone(site.run('up'))
    await hostOutput('node1', 'etcdctl user passwd root --interactive=false', 'by-hand\n')
    site.edit({ tls: { mode: 'server' }, auth: { root: { password: { env: 'ROOT_PASSWORD' } } } })
    for (const on of [[], ['--on', 'node1']]) {
      const run = await site.run(['up', '--allow-downtime', ...on], { env: { ROOT_PASSWORD: second } })
      expect([run.code, changesOf(run)], eventText(run)).toEqual([3, []])
    }
    await expectDone(site.run(['up', '--allow-downtime'], { env: { ROOT_PASSWORD: 'by-hand' } }))
  })

if (!isReleaseRun)
  test('without client certificates, the password of root is set and changed like the others', async () => {
    await labReset(['node1'])
    const root = { password: { env: 'ROOT_PASSWORD' } }
    const site = await newSite({ nodes: ['node1'], tls: { mode: 'server' }, auth: { root } })
    try {
      await expectDone(site.run('up', { env: { ROOT_PASSWORD: first } }))
      expect((await site.run('up', { env: { ROOT_PASSWORD: second } })).code).toBe(3)
      await expectDone(site.run(['up', '--yes'], { env: { ROOT_PASSWORD: second } }))
      const { ca } = await loadClientTls(site, 'admin')
      expect(await fetchToken('node1', { ca }, 'root', second)).toEqual(expect.any(String))
      await expectDone(site.run('status'))
      await expectDone(site.run(['auth disable', '--yes']))
      await expectDone(site.run(['auth enable', '--yes'], { env: { ROOT_PASSWORD: first } }))
      expect(await fetchToken('node1', { ca }, 'root', first)).toEqual(expect.any(String))
    } finally {
      site.remove()
    }
  })
