import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { describe, expect, onTestFinished, test, vi } from 'vitest'

import { root } from '../../docs/pages.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { installPackages } from '../clients/programs.ts'
import { eventText, expectDone, problemText, summaryOf } from '../support/run-events.ts'
import { siteWith, typed } from './changed-hosts.ts'

/** Creates a loop device on a new file. node1 gets it at its next reset. */
async function newDisk(): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-disk-'))
  await mustRun('truncate', ['-s', '10G', join(folder, 'disk')])
  const device = (await mustRun('losetup', ['--find', '--show', join(folder, 'disk')])).trim()
  onTestFinished(async () => {
    await labReset(['node1'])
    await mustRun('losetup', ['--detach', device])
    rmSync(folder, { recursive: true })
  })
  vi.stubEnv('LAB_DISK', device)
  return device
}

describe('the playbook data-disk.ts', { timeout: 400_000 }, () => {
  test('formats only an empty device, and mounts it by UUID', async ({ skip }) => {
    skip(process.getuid?.() !== 0 || !existsSync('/dev/loop-control'), 'needs root and loop devices')
    const device = await newDisk()
    const site = await siteWith(':', { paths: { data: '/data/etcd' } }).finally(() => vi.unstubAllEnvs())
    const playbook = join(site.folder, 'data-disk.ts')
    const text = readFileSync(join(root, 'docs/examples/data-disk.ts'), 'utf8')
    writeFileSync(playbook, text.replace(/^const device = .*/m, `const device = '${device}'`))
    const run = (...args: string[]) => site.run(['run', playbook, ...args])
    const signatures = () => hostOutput('node1', `wipefs ${device}`)
    expect(problemText(await run())).toContain('mkfs.xfs is not installed')
    await installPackages('node1', ['xfsprogs'])

    const wipe = `wipefs -a ${device}`
    for (const [cause, message, undo] of [
      [`mkswap ${device}`, 'has the signature swap', wipe],
      [`printf '\\125\\252' | dd of=${device} bs=1 seek=510`, 'has the signature dos', wipe],
      [`mkfs.xfs ${device}`, 'has the signature xfs', wipe],
      ['mkdir -p /data/etcd/member', 'would hide its files', 'rmdir /data/etcd/member'],
      ['mount -t tmpfs other /data/etcd', 'another file system is mounted', 'umount /data/etcd; rm -r /data'],
      ['echo UUID=1 /data/etcd xfs defaults >/etc/fstab', 'mounts UUID=1', "printf '# no newline' >/etc/fstab"],
    ] as const) {
      await hostOutput('node1', cause)
      const before = await signatures()
      const refused = await run()
      expect(refused.code, eventText(refused)).toBe(3)
      expect(problemText(refused)).toContain(message)
      expect(await signatures()).toBe(before)
      await hostOutput('node1', undo)
    }

    expect((await run('--dry-run')).stdout).toMatch(/format [^]*fstab[^]*mount \/data/)
    expect(await signatures()).toBe('')
    await expectDone(run())
    const uuid = (await hostOutput('node1', `blkid -p -o value -s UUID ${device}`)).trim()
    const fstab = `# no newline\nUUID=${uuid} /data/etcd xfs noatime,nofail 0 0\n`
    expect(await hostOutput('node1', 'cat /etc/fstab')).toBe(fstab)
    await expectDone(site.run('up'))
    await typed('sudo etcdctl put a kept')
    expect(summaryOf(await run()).changed).toEqual([])

    // A run that was interrupted after mkfs leaves the same state.
    await hostOutput('node1', "systemctl stop etcd && umount /data/etcd && sed -i '/^UUID/d' /etc/fstab")
    await expectDone(run())
    await expectDone(site.run('up'))
    expect(await typed('sudo etcdctl get a --print-value-only')).toBe('kept\n')
  })
})
