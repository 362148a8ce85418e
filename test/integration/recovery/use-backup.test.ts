import { readdirSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { hostOutput } from '../../lab/lab.ts'
import { postponeTimer } from '../support/backups.ts'
import { expectEnd } from '../support/restores.ts'
import { expectDone, notesOf } from '../support/run-events.ts'
import { deployClusterOn, readKeysOn, long, put } from './lost-quorum.ts'

test('with --use-backup, the data that a restore replaces stays on a host', long, async () => {
  const site = await deployClusterOn(['node1'], { backup: false })
  const file = join(site.folder, 'saved.db')
  await put('node1', 'first')
  await expectDone(site.run(['snapshot save', file]))
  const replace = ['snapshot restore', '--replace', '--yes']

  // Without backups, it is a plain snapshot.
  await put('node1', 'second')
  const plain = await expectEnd(site.run([...replace, file, '--use-backup']), 0, /snapshot saved on node1/)
  const [, kept] = /snapshot saved on node1: (\S+);/.exec(notesOf(plain)) ?? []
  expect(notesOf(plain)).toMatch(/may lack .*; to undo the restore: .* --replace FILE/)
  expect(await hostOutput('node1', `/opt/etcd/bin/etcdutl snapshot status ${kept} -w json`)).toContain('"revision":3,')
  expect(await hostOutput('node1', 'find /var/backups/etcd-snapshots -printf "%m "')).toBe('700 600 ')
  expect(await readKeysOn('node1')).toEqual(['first'])

  site.edit({ backup: { every: '90d' } })
  await expectDone(site.run('up'))
  await postponeTimer()
  await put('node1', 'third')
  const backedUp = await expectEnd(site.run([...replace, file, '--use-backup']), 0, /instead of a snapshot: backup/)
  expect(await readKeysOn('node1')).toEqual(['first'])
  const files = readdirSync(site.folder, { recursive: true, encoding: 'utf8' })
  expect(files.filter((name) => name.endsWith('.db'))).toEqual(['saved.db'])
  const [, undo = ''] = /may lack .*; to undo the restore: .* --replace (\S+)/.exec(notesOf(backedUp)) ?? []
  await expectDone(site.run([...replace, undo, '--no-snapshot']))
  expect(await readKeysOn('node1')).toEqual(['first', 'third'])
})
