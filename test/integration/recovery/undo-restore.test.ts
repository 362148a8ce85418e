import { readdirSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { expectEnd, runHeld } from '../support/restores.ts'
import { expectDone, notesOf } from '../support/run-events.ts'
import { deployClusterOn, readKeysOn, long, put, readClusterStatus, three } from './lost-quorum.ts'

/** The question follows this warning, so the snapshot of the present data is saved by then. */
const beforeQuestion = 'will be lost'

function undoOf(run: Run): string[] {
  const files = [...notesOf(run).matchAll(/to undo the restore: .* --replace (\S+)/g)].map(([, file = '']) => file)
  expect(files).toHaveLength(1)
  return ['snapshot restore', '--replace', '--yes', ...files]
}

test('the undo of a restore brings back the writes that came while its question was open', long, async () => {
  const site = await deployClusterOn(three)
  const file = join(site.folder, 'saved.db')
  const replace = ['snapshot restore', '--replace', '--yes', file]
  const savedFiles = (): string[] =>
    readdirSync(join(site.folder, '.etcd-deploy/snapshots')).filter((name) => name.endsWith('.db'))
  await put('node1', 'first')
  await expectDone(site.run(['snapshot save', file]))

  // The leader's database misses the write, too.
  const { members } = await readClusterStatus(site)
  const leader = members.find(({ role }) => role === 'leader')!.name as NodeName
  const restored = await runHeld(site, replace, beforeQuestion, async () => {
    await hostOutput(leader, 'systemctl stop etcd')
    await put(
      three.find((host) => host !== leader)!,
      'meanwhile',
    )
  })
  expect(await readKeysOn('node1')).toEqual(['first'])
  expect(notesOf(restored)).not.toContain('may lack')
  const before = savedFiles().toSorted()
  // The download has not replaced the snapshot, and has the later name.
  expect(before.map((name) => undoOf(restored).at(-1)?.endsWith(name))).toEqual([false, true])
  const undone = await expectEnd(site.run(undoOf(restored)), 0, /to undo/)
  expect(await readKeysOn('node3')).toEqual(['first', 'meanwhile'])

  // Without a write, the data is downloaded only once.
  expect(savedFiles()).toHaveLength(before.length + 1)
  expect(notesOf(undone)).not.toContain('may lack')
  await expectDone(site.run([...undoOf(undone), '--no-snapshot']))
  expect(await readKeysOn('node2')).toEqual(['first'])
})

test('a resumed restore prints the undo, and says if that may lack writes', long, async () => {
  const site = await deployClusterOn(['node1'])
  const file = join(site.folder, 'saved.db')
  const replace = ['snapshot restore', '--replace', '--yes', file]
  await put('node1', 'first')
  await expectDone(site.run(['snapshot save', file]))

  // A stopped member gives the second run no snapshot.
  await site.run(replace, { killAtStep: 'run' })
  await put('node1', 'meanwhile')
  await hostOutput('node1', 'systemctl stop etcd')
  const resumed = await expectEnd(site.run(replace), 0, /to undo/)
  await expectDone(site.run([...undoOf(resumed), '--no-snapshot']))
  expect(await readKeysOn('node1')).toEqual(['first', 'meanwhile'])

  const damage = 'for db in /var/lib/etcd/member.2*/snap/db; do : >"$db"; done'
  const damaged = await runHeld(site, replace, '"step":"report"', () => hostOutput('node1', damage))
  expect(notesOf(damaged)).toContain('may lack the last writes')
  await expectDone(site.run([...undoOf(damaged), '--no-snapshot']))
  expect(await readKeysOn('node1')).toEqual(['first', 'meanwhile'])
})
