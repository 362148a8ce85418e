import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { TlsOptions } from '#inventory/define.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { runUnit, postponeTimer } from '../support/backups.ts'
import { problemsOf, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { cases } from '../support/tier.ts'
import { auth, expectNoLoans, firstPassword, runWith } from './passwords.ts'

const secondPassword = 'second-password-of-root'

const setups = cases<[string, TlsOptions]>(
  [[usualRelease, { mode: 'server' }]],
  [
    [labRelease['3.4'], { mode: 'off' }],
    [labRelease['3.5'], { mode: 'mutual', clientCertAuth: false }],
    [newestRelease, { mode: 'off' }],
  ],
)

describe.each(setups)('etcd %s with tls %j', { timeout: 400_000 }, (version, tls) => {
  let site: Site
  const snapshot = (): string => join(site.folder, 'older.db')

  beforeAll(async () => {
    await labReset(['node1'])
    await hostOutput('node1', "echo 'Defaults log_input, log_output' >/etc/sudoers.d/zz")
    site = await newSite({ nodes: ['node1'], version, tls, backup: { every: '6h', test: '7d' } })
    await runWith(site, undefined, ['up'])
    await postponeTimer()
    const enable = 'etcdctl user add root && etcdctl put kept yes && etcdctl auth enable'
    await hostOutput('node1', enable, `${firstPassword}\n${firstPassword}\n`)
  })
  afterAll(() => site.remove())

  test('a missing or wrong password is named, and the quorum is not blamed', async () => {
    site.edit({ auth })
    const status = await runWith(site, undefined, ['status'], 1)
    expect(JSON.parse(status.stdout)).toMatchObject({ quorum: { healthy: 1 } })
    expect(status.stdout).toContain('ROOT_PASSWORD')
    const missing = await runWith(site, undefined, ['restart', '--allow-downtime'], 1)
    expect(problemsOf(missing)).toMatchObject([{ code: 'root-password-missing' }])
    const wrong = await runWith(site, 'another', ['up'], 1)
    expect(problemsOf(wrong)).toMatchObject([{ code: 'root-password-wrong' }])
    expect(summaryOf(wrong).changed).toEqual([])
  })

  test('commands work before the host keeps the password, which up then installs for root alone', async () => {
    await runWith(site, firstPassword, ['snapshot save', snapshot()])
    await expectNoLoans(['node1'])
    expect(summaryOf(await runWith(site, firstPassword, ['up'])).restarted).toEqual([])
    await postponeTimer()
    const rights = await hostOutput('node1', 'stat -c "%U %a" /etc/etcd-login /etc/etcd-login/password')
    expect(rights).toBe('root 700\nroot 600\n')
  })

  test('afterwards neither commands nor timers need it at hand', async () => {
    await runWith(site, undefined, ['backup now'])
    await runWith(site, undefined, ['status'])
    if (tls.mode !== 'off') await runWith(site, undefined, ['rotate-certs'])
    await runWith(site, undefined, ['space', '--reclaim', '--yes', '--allow-downtime'])
    expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
  })

  test('up changes the password, and the test of a backup with the previous one still passes', async () => {
    await runWith(site, secondPassword, ['up', '--yes'])
    expect(await hostOutput('node1', 'head -n 1 /etc/etcd-login/password')).toBe(`${secondPassword}\n`)
    const { result, journal } = await runUnit('node1', 'etcd-backup-test')
    expect(result, journal).toBe('success')
  })

  test('a restore replaces the older password in the snapshot, which is forgotten', async () => {
    await hostOutput('node1', 'rm /etc/etcd-login/password.previous; etcdctl del kept')
    await runWith(site, undefined, ['snapshot restore', '--replace', snapshot(), '--yes', '--no-snapshot'])
    const read = `etcdctl --user root:${secondPassword} get kept --print-value-only`
    expect(await hostOutput('node1', read)).toBe('yes\n')
  })

  test('down removes the password, of which no log or recording has a trace', async () => {
    await runWith(site, undefined, ['down', '--yes'])
    const logs = '{ find /var/log/sudo-io -type f -exec zcat -f {} +; journalctl -o export; }'
    const traces = `ls /etc | sed -n /etcd-login/p; cat >/run/sought; ${logs} | grep -aoF -f /run/sought | sort -u`
    const sought = ['install_files', '$(of)', secondPassword].join('\n')
    expect(await hostOutput('node1', traces, sought)).toBe('install_files\n')
  })
})
