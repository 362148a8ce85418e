import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { program } from '../../instruments/run-cli.ts'
import { mustRun, run } from '../../lab/process.ts'
import { expectDone } from '../support/run-events.ts'
import { expectUnchanged, siteWith, typed } from './changed-hosts.ts'

const noexec =
  'for at in /var /var/tmp /tmp /run /home /dev/shm; do mountpoint -q $at || mount --bind $at $at; mount -o remount,bind,noexec $at; done'
const minimal = 'rm -r /usr/lib/locale/C.* /bin/ss /bin/hostname'

describe('hardened and minimal machines', { timeout: 400_000 }, () => {
  test('hosts need no C.UTF-8, ss or hostname, and run no program in /tmp, /var, /run or /home', async () => {
    const site = await siteWith(`${noexec}; ${minimal}`, {
      nodes: ['node1', 'node2'],
      backup: { every: '1d', test: '7d' },
    })
    await expect(typed('cp /bin/true /var/tmp && /var/tmp/true')).rejects.toThrow('Permission denied')
    const snapshot = join(site.folder, 'etcd.db')
    await expectDone(site.run('up'))
    await expectUnchanged(site)
    await typed('sudo etcdctl put key größe')
    const commands = [
      ['backup now'],
      ['snapshot save', snapshot],
      ['snapshot test', snapshot],
      ['logs'],
      ['restart', '--allow-downtime'],
      ['rotate-certs', '--yes'],
      ['down', '--yes'],
      ['snapshot restore', snapshot],
      ['rotate-certs', '--ca', '--allow-downtime'],
    ]
    for (const command of commands) await expectDone(site.run(command))
    expect(await typed('sudo etcdctl get key --print-value-only')).toBe('größe\n')
  })

  test('OpenSSH asks its questions on a controller whose temporary directory is noexec', async ({ skip }) => {
    skip((await run('unshare', ['--mount', 'true'])).code !== 0, 'needs the right to mount')
    const site = await siteWith(':')
    const knownHosts = join(site.folder, 'known_hosts')
    writeFileSync(knownHosts, '')
    site.edit({ ssh: { ...site.inventory.ssh, transport: 'openssh', knownHosts } })
    // Only this command sees the mount. A longer path would not be used, because sockets do not fit into it.
    const script = 'mount -t tmpfs -o noexec tmp /dev/shm && TMPDIR=/dev/shm exec "$@"'
    const up = [process.execPath, program, 'up', site.file, '--accept-new-host-keys']
    await mustRun('unshare', ['--mount', '--propagation=private', 'sh', '-c', script, 'sh', ...up], { env: site.env })
    expect(readFileSync(knownHosts, 'utf8')).toContain('ssh-ed25519')
  })
})
