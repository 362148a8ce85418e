import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { gzipSync } from 'node:zlib'

import { expect, test } from 'vitest'

import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { program } from '../../instruments/run-cli.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { labRelease, newestRelease } from '../../lab/releases/versions.ts'
import { postponeTimer, warningsOf } from '../support/backups.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, notesOf, problemText } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

if (!isReleaseRun)
  test(
    'after down, the newest backup of the chosen cluster is tested, fetched and restored',
    { timeout: 400_000 },
    async () => {
      await labReset(['node1'])
      const site = await newSite({ nodes: ['node1'], backup: { every: '6h' } })
      const up = await site.run('up')
      expect(up.code, up.stdout).toBe(0)
      // The only member of a cluster saves its own backups.
      expect(warningsOf(up)).toContain('copyWith')
      await postponeTimer()
      const value = (): Promise<string> => hostOutput('node1', 'etcdctl get key --print-value-only')
      await hostOutput('node1', 'etcdctl put key first')
      expect(notesOf(await site.run('backup now'))).toMatch(/from https:\/\/127\.0\.0\.1:2379/)

      // stdout has the snapshot alone.
      const words = [program, 'snapshot', 'save', '-', '-i', site.file]
      const options = { encoding: 'buffer', maxBuffer: 2 ** 26, env: { ...process.env, ...site.env } } as const
      const { stdout } = await promisify(execFile)(process.execPath, words, options)
      const file = join(site.folder, 'piped.db')
      writeFileSync(file, stdout)
      expect(await snapshotStatus(file)).toMatchObject({ isProven: true, totalKeys: 1 })

      await expectDone(site.run(['down', '--yes']))
      const first = await site.run(['snapshot restore', '--latest'])
      expect(first.code, first.stdout).toBe(0)
      expect(notesOf(first)).toMatch(/the newest backup is .*, 1 keys?[^]*compared all keys and values/)
      expect(await value()).toBe('first\n')

      // The new cluster has another ID, so the next restore must choose. The test has not changed the backup.
      await hostOutput('node1', 'etcdctl put key second')
      await expectDone(site.run('backup now'))
      await expectDone(site.run(['down', '--yes']))
      const unclear = await site.run(['snapshot restore', '--latest'])
      expect(unclear.code, unclear.stdout).toBe(2)
      const ids = [...problemText(unclear).matchAll(/--cluster-id ([0-9a-f]+)/g)].map(([, id = '']) => id)
      expect(ids).toHaveLength(2)
      await expectDone(site.run(['snapshot restore', '--latest', '--cluster-id', ids[1]!]))
      expect(await value()).toBe('first\n')

      await hostOutput('node1', 'etcdctl put key renamed')
      await postponeTimer()
      await expectDone(site.run('backup now'))
      const rename = 'for end in db info; do mv "${info%.info}.$end" "${info%/*}/before-upgrade.$end"; done'
      await hostOutput('node1', `info=$(ls -t /var/backups/etcd/*/*.info | head -n 1); ${rename}`)
      expect((await site.run('backup list')).stdout).toContain('"name":"before-upgrade"')
      await expectDone(site.run(['down', '--yes']))
      await expectDone(site.run(['snapshot restore', 'before-upgrade']))
      expect(await value()).toBe('renamed\n')

      await expectDone(site.run(['down', '--purge', '--yes']))
      writeFileSync(`${file}.gz`, gzipSync(stdout))
      await expectDone(site.run(['snapshot restore', `${file}.gz`]))
      expect(await value()).toBe('first\n')
      site.remove()
    },
  )

test.each(cases([], [labRelease['3.4'], '3.5.16', newestRelease]))(
  'a backup of etcd %s passes its test after a compaction up to the present revision',
  async (version) => {
    const site = await newCluster(['node1'], { version, backup: { every: '6h' } })
    const testedAfter = async (commands: string): Promise<string> => {
      await hostOutput('node1', commands)
      await expectDone(site.run('backup now'))
      const run = await site.run(['snapshot test', '--latest'])
      expect(run.code, run.stdout).toBe(0)
      return run.stdout
    }
    const put = await testedAfter('etcdctl put a 1 && etcdctl put b 2 && etcdctl compact --physical 3')
    expect(put).toContain('2 keys, revision 3; compared all keys and values')
    expect(await testedAfter('etcdctl del b && etcdctl compact --physical 4')).toContain(', 1 key,')
    site.remove()
  },
)
