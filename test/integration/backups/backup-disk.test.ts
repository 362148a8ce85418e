import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labReset } from '../../lab/lab.ts'
import { backupStatus, expectSaved, listedBackups, runUnit, postponeTimer, warningsOf } from '../support/backups.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'

const disk = '/mnt/disk'

async function freeMiB(): Promise<number> {
  return Number(await hostOutput('node1', `df -m --output=avail ${disk} | tail -n 1`))
}

test('backups on the disk of the data leave the space that etcd needs', { timeout: 280_000 }, async () => {
  await labReset(['node1'])
  await hostOutput('node1', `mkdir -p ${disk}; mount -t tmpfs -o size=760m,mode=755 disk ${disk}`)
  const backup = { every: '6h', directory: `${disk}/backups` }
  const site = await newSite({ nodes: ['node1'], paths: { data: `${disk}/etcd` }, backup })
  onTestFinished(async () => {
    site.remove()
    await hostOutput('node1', `systemctl stop etcd; umount -l ${disk}`)
  })
  await expectDone(site.run('up'))
  await postponeTimer()
  await putMegabytes(40, 'key$i')
  expect(warningsOf(await site.run('plan'))).toMatch(/up to 30 backups of \d+.* MiB, but .* has room for \d beside/)

  // The file of the database has 40 to 55 MB, depending on when etcd commits.
  let journal = ''
  for (let run = 0; run < 9 && !journal.includes('too small'); run++) journal = await expectSaved('node1')
  expect(journal).toContain('the disk is too small for all backups')
  expect(await freeMiB()).toBeGreaterThan(2 * 38 + 256)
  expect(await backupStatus(site)).toMatchObject({
    code: 4,
    warnings: expect.stringMatching(/are free on the disk of etcd's data and the backups, .* the backups in .* take/),
  })

  // A lower `keep` frees space even if no backup can be saved.
  site.edit({ backup: { ...backup, keep: { last: 2, daily: 0, weekly: 0 } } })
  await expectDone(site.run('up'))
  await postponeTimer()
  expect((await listedBackups(site)).length).toBeGreaterThan(2)
  await hostOutput('node1', 'systemctl stop etcd')
  expect((await runUnit('node1')).result).toBe('exit-code')
  const [newest, ...others] = await listedBackups(site)
  expect(others).toHaveLength(1)

  // The last good backup is never given up.
  await hostOutput('node1', `systemctl start etcd; fallocate -l ${(await freeMiB()) - 200}M ${disk}/other`)
  expect((await runUnit('node1')).journal).toMatch(/backup failed: \d+ MiB free .* must stay free for etcd/)
  expect(await listedBackups(site)).toEqual([newest])
  await putMegabytes(30, 'key$i')
})
