import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { copiedBackups } from '#features/past/backups/copied-backups.ts'
import { copiesIn, refuseUnusableCopies } from '#features/past/backups/copies.ts'
import { cluster } from '../../../observe/samples.ts'
import { temporaryFolder } from '../../../steps/local-script.ts'

const of = { ...cluster(), name: 'my-prod' }
const [early, late] = ['2026-01-01T06-00-00Z-node-1', '2026-01-01T12-00-00Z-node-1']
const info = 'revision=7\ncluster=my-prod\ncluster_id=abc\n'

async function found(files: Record<string, string>): Promise<string[] | undefined> {
  const directory = await temporaryFolder(onTestFinished)
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true })
    writeFileSync(join(directory, name), text)
  }
  const copies = copiesIn(directory)
  if (copies === undefined) refuseUnusableCopies(directory)
  return copies && copiedBackups(of, copies).map(({ name, clusterId, revision }) => `${name} ${clusterId} ${revision}`)
}

// prettier-ignore
test.each<[string, Record<string, string>, string[] | undefined]>([
  ['the data of a member', { 'member/snap/db': '' }, undefined],
  ['copies under {name}', { [`my-prod-${early}.db`]: '', [`my-prod-${early}.info`]: info }, [`${early} abc 7`]],
  ['copies under their own name', { [`${early}.db`]: '', [`my-prod-${early}.info`]: info }, [`${early} abc 7`]],
  ['such copies in a drill with another name', { [`${early}.db`]: '', [`real-${early}.info`]: info.replace('my-prod', 'real') }, [`${early} abc 7`]],
  ['a description with CRLF', { [`${early}.db`]: '', [`${early}.info`]: info.replaceAll('\n', '\r\n') }, [`${early} abc 7`]],
  ['a description with a BOM and CR', { [`${early}.db`]: '', [`${early}.info`]: `\uFEFF${info.replaceAll('\n', '\r')}` }, [`${early} abc 7`]],
  ['a description that was cut off', { [`${early}.db`]: '', [`${early}.info`]: 'revision=7' }, [`${early} 0 0`]],
  ['a description without its last line end', { [`${early}.db`]: '', [`${early}.info`]: 'revision=7\ncluster_id=0123456789abcdef' }, [`${early} 0123456789abcdef 7`]],
  ['the directory of a host', { [`0123456789ab/${early}.db`]: '', [`0123456789ab/${early}.info`]: 'revision=7\n' }, [`${early} 0123456789ab 7`]],
  ['a tree that restic has restored', { [`var/backups/etcd/abc/${early}.db`]: '', [`var/backups/etcd/abc/.copy.x1Y2z3/my-prod-${early}.info`]: info }, [`${early} abc 7`]],
  ['duplicates, one with a description that was cut off', { [`a/${early}.db`]: '', [`b/my-prod-${early}.db`]: '', [`a/my-prod-${early}.info`]: info, [`b/my-prod-${early}.info`]: 'revision=7' }, [`${early} abc 7`]],
  ['a namesake of another cluster', { [`my-prod-${early}.db`]: '', [`my-prod-${early}.info`]: info, [`z-${early}.db`]: '', [`z-${early}.info`]: 'revision=9\ncluster=z\ncluster_id=def\n' }, [`${early} abc 7`]],
  ['no hidden files', { [`${early}.db`]: '', [`.Trash/${late}.db`]: '', [`._my-prod-${late}.db`]: '' }, [`${early} 0 0`]],
  ['copies without a journal', { [`my-prod-${early}.db`]: '', [`my-prod-${late}.db`]: '' }, [`${late} 0 0`, `${early} 0 0`]],
  ['copies of two clusters', { [`my-prod-${early}.db`]: '', [`prod-${late}.db`]: '' }, [`${early} 0 0`]],
  ['copies of a cluster that had another name', { [`prod-${late}.db`]: '' }, [`${late} 0 0`]],
])('reads %s', async (_, files, expected) => {
  expect(await found(files)).toEqual(expected)
})

test('does not guess between other clusters', async () => {
  await expect(found({ [`a-${early}.db`]: '', [`b-${late}.db`]: '' })).rejects.toMatchObject({ exitCode: 2 })
})

test.each([
  [`my-prod-${early}.db.age`, /decrypt/],
  [`snapshots/${'a'.repeat(64)}`, /repository of restic/],
  ['var/backups/etcd/abc/.copy.x1Y2z3/my-prod-abc-open-a-node1.journal.gz', /only a part/],
])('names the missing step for a directory that has only %s', async (file, next) => {
  await expect(found({ [file]: '' })).rejects.toMatchObject({ exitCode: 2, next: [expect.stringMatching(next)] })
})
