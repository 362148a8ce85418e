import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import type { Tls } from '../../instruments/grpc.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { loseHosts } from '../recovery/lost-quorum.ts'
import { runUnit } from '../support/backups.ts'
import { makeLarge } from '../support/large-database.ts'
import { killAfter } from '../support/restores.ts'
import { eventsOf, eventText, expectDone, problemsOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { loadClientTls } from '../support/store.ts'
import { cases } from '../support/tier.ts'
import { listUsersByToken, putByToken, fetchToken } from './clients.ts'
import { pollAsOutsider } from './outsider.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const [leaked, present, newest] = ['leaked-Pa55word', 'präsent "Pa55word"', 'newest-Pa55word']
const roles = { db: { readWrite: ['/service/', '/app/'] } }
const db = { roles: ['db'], password: { env: 'DB_PASSWORD' } }
const patient = { timeoutMs: 400_000 }
const outdated = { env: { DB_PASSWORD: leaked } }
const onAll = (command: string): Promise<string[]> => Promise.all(hosts.map((host) => hostOutput(host, command)))

describe.each(cases([usualRelease], [labRelease['3.5'], newestRelease]))(
  'old users and passwords in %s',
  { timeout: 500_000 },
  (version) => {
    let site: Site
    let tls: Tls
    const file = (name: string): string => join(site.folder, `${name}.db`)
    const put = async (password: string, key = '/service/x', host: NodeName = 'node1'): Promise<string> =>
      putByToken(host, tls, await fetchToken(host, tls, 'db', password), key)

    async function closedDuring(work: () => Promise<Run>, code: number): Promise<Run> {
      const outsider = pollAsOutsider(hosts, tls, { db: leaked, gone: leaked })
      onTestFinished(() => outsider.stop())
      const run = await work()
      expect([0, 4], eventText(run)).toContain(run.code)
      await outsider.expectNeverServed()
      expect(run.code, eventText(run)).toBe(code)
      return run
    }

    beforeAll(async () => {
      await labReset(hosts)
      const keys = { state: { passphrase: { env: 'PASSPHRASE' } }, backup: { every: '6h', journal: '1m' } }
      const auth = { roles, users: { db, gone: { ...db, roles: ['root'] } } }
      site = await newSite({ nodes: hosts, version, tls: { clients: { db: { cn: false } } }, auth, ...keys })
      Object.assign(site.env, { PASSPHRASE: 'gulf-tidbit-overdue-snare-woven-clamp', DB_PASSWORD: leaked })
      await expectDone(site.run('up'))
      tls = await loadClientTls(site, 'db')
      await hostOutput('node1', 'etcdctl auth disable')
      await expectDone(site.run(['snapshot save', file('open')]))
      await expectDone(site.run('backup now'))
      await onAll('touch /run/open')
      await hostOutput('node1', 'etcdctl auth enable')
      site.env['DB_PASSWORD'] = present
      site.edit({ auth: { roles, users: { db } } })
      await expectDone(site.run(['up', '--yes'], { env: { GITHUB_ACTOR: 'ana' } }))
    }, 400_000)
    afterAll(() => site.remove())

    test('--yes does not set a replaced password again, and the refusal says who has replaced it', async () => {
      for (const command of ['up', 'auth enable']) {
        const run = await site.run([command, '--yes'], outdated)
        expect(run.code, eventText(run)).toBe(3)
        expect(problemsOf(run)).toMatchObject([
          { code: 'password-replaced', message: expect.stringMatching(/ana@.* 20\d\d-/) },
        ])
      }
      expect([await put(present), await fetchToken('node1', tls, 'db', leaked)]).toEqual(['ok', undefined])
    })

    test('an open backup and its journal get the present users, and no earlier token works', async () => {
      await hostOutput('node1', 'etcdctl put later yes; etcdctl user add hand:made; etcdctl user grant-role hand root')
      const token = await fetchToken('node1', tls, 'hand', 'made')
      // A timer may have saved a backup with the present users.
      await onAll(
        "systemctl stop etcd-backup.timer etcd-backup.service; find /var/backups -name '*Z-node?.db' -newer /run/open -delete",
      )
      await runUnit('node1', 'etcd-backup-journal')
      const run = await closedDuring(() => site.run(['snapshot restore', '--replace', '--latest', '--yes'], patient), 0)
      expect(warningOf(run, 'users-differ')).toMatch(/authentication.*gone/)
      expect(await hostOutput('node2', 'etcdctl get later --print-value-only')).toBe('yes\n')
      for (const host of hosts) expect(await put(present, '/app/x', host)).toBe('ok')
      expect(await put(present, '/other')).toContain('permission denied')
      expect(await listUsersByToken('node1', tls, await fetchToken('node1', tls, 'hand', 'made'))).toBe('ok')
      expect(await listUsersByToken('node1', tls, token)).toContain('invalid auth token')
    })

    test('on empty hosts, a replaced password locks its user on all members, also if a resumed run has the right one', async () => {
      await expectDone(site.run(['down', '--yes']))
      const run = await closedDuring(async () => {
        await killAfter(
          { ...site, env: { ...site.env, ...outdated.env } },
          ['snapshot', 'restore', file('open')],
          'move the new data',
        )
        // The hosts without data need the users that the first run has given to the other one.
        const lists = await onAll('ls /var/lib/etcd')
        const kept = lists.findIndex((list) => /^member$/m.test(list))
        for (const host of hosts.toSpliced(kept, 1)) await hostOutput(host, 'rm -rf /var/lib/etcd/member')
        return site.run(['snapshot restore', file('open')], patient)
      }, 4)
      expect(warningOf(run, 'user-locked')).toContain(' db')
      for (const host of hosts) expect(await fetchToken(host, tls, 'db', present)).toBeUndefined()
      await expectDone(site.run('up'))
      expect(await put(present)).toBe('ok')
    })

    test('recover does not bring back the password of a large survivor that has missed its change', async () => {
      await makeLarge(site)
      await expectDone(site.run(['up', '--allow-old-password'], outdated))
      expect(await put(leaked)).toBe('ok')
      await hostOutput(
        'node1',
        'systemctl stop etcd; cp -a /var/lib/etcd/member /var/lib/lagging; systemctl start etcd',
      )
      site.env['DB_PASSWORD'] = newest
      await expectDone(site.run(['up', '--yes']))
      await loseHosts(['node2', 'node3'])
      await hostOutput(
        'node1',
        'systemctl kill -s KILL etcd; systemctl stop etcd; cd /var/lib; rm -r etcd/member; mv lagging etcd/member',
      )
      const recover = ['recover', '--gone', 'node2,node3', '--from', 'node1', '--yes']
      await closedDuring(() => site.run(recover, patient), 0)
      expect(await put(newest)).toBe('ok')
      expect(await hostOutput('node1', 'etcdctl get large/ --prefix --keys-only | grep -c .')).toBe('36\n')
    })

    test('only --allow-old-auth leaves the cluster open', async () => {
      await expectDone(
        site.run(['snapshot restore', '--replace', file('open'), '--yes', '--no-snapshot', '--allow-old-auth']),
      )
      expect(await putByToken('node1', tls, undefined, '/other')).toBe('ok')
    })
  },
)

function warningOf(run: Run, code: string): string | undefined {
  return eventsOf(run, 'warning').find((each) => each.code === code)?.message
}
