import { execFileSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labReset } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { auth, firstPassword, runWith } from '../login/passwords.ts'
import { runUnit, warningsOf } from '../support/backups.ts'
import { newSite } from '../support/site.ts'

test(
  'the journal of etcd 3.4 with a password restores a time from the copies, and can be removed',
  { timeout: 400_000 },
  async () => {
    await labReset(['node1'])
    const backup = { every: '6h', copyWith: ['cp', '{file}', '/mnt'] }
    const site = await newSite({
      nodes: ['node1'],
      version: labRelease['3.4'],
      tls: { mode: 'server' },
      auth,
      backup: { ...backup, journal: '1m' },
    })
    onTestFinished(() => site.remove())
    const run = (...command: string[]) => runWith(site, firstPassword, command)
    await run('up')
    expect(await hostOutput('node1', 'etcdctl user list')).toContain('root')
    await run('backup now')
    const save = async (command: string): Promise<void> => {
      await hostOutput('node1', `systemctl stop etcd-backup.timer etcd-backup-journal.timer; ${command}`)
      // The first start may only join a run of the timer.
      await runUnit('node1', 'etcd-backup-journal')
      const { result, journal } = await runUnit('node1', 'etcd-backup-journal')
      expect(result, journal).toBe('success')
    }
    await save("etcdctl put kept yes --lease=$(etcdctl lease grant 3000 | cut -d ' ' -f 2)")
    const at = new Date().toISOString()
    // Only the journal knows the TTL after this.
    await save('etcdctl lease revoke $(etcdctl lease list | tail -n 1)')
    const copies = join(site.folder, 'copies')
    mkdirSync(copies)
    execFileSync('tar', ['-xzC', copies], {
      input: Buffer.from(await hostOutput('node1', 'tar -czC /mnt . | base64'), 'base64'),
    })

    const restored = await run('snapshot restore', '--replace', copies, '--at', at, '--yes')
    expect(warningsOf(restored)).toContain('the journal has no users, roles and passwords')
    expect(restored.stdout).not.toContain('ttl-guessed')
    expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')

    site.edit({ backup })
    await run('up')
    expect(
      await hostOutput('node1', 'ls /etc/etcd-backup /etc/systemd/system /etc/systemd/system/timers.target.wants'),
    ).not.toMatch(/-(journal|backlog)\./)
    expect(await hostOutput('node1', 'systemctl is-active etcd-backup.timer; ls /etc/etcd-backup')).toMatch(
      /^active\njob.sh\nsecrets\nsettings\ntest.sh\n$/,
    )
  },
)
