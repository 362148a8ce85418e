import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { copyPaths } from '#inventory/paths/copy-paths.ts'
import { runHere, temporaryFolder } from '../../../../unit/steps/local-script.ts'

const functions = [
  shellFile(import.meta.url, '../../../../../src/features/backups/info/catalog.sh'),
  shellFile(import.meta.url, '../../../../../src/features/backups/job/retention.sh'),
].join('\n')

/** Its age in days, its revision, and further lines of its description. */
type Saved = [days: number, revision: number, ...lines: string[]]

const timeAt = (days: number): string => new Date(Date.now() - days * 86_400_000).toISOString().replace(/\..*/, 'Z')
const heldUntil = (days: number): string => `kept_until=${timeAt(days)}`

/** Runs a command on these backups with `keep: { last: 2 }`, and returns the ages of those that are left. */
async function left(backups: readonly Saved[], command: string): Promise<number[]> {
  const directory = await temporaryFolder(onTestFinished)
  mkdirSync(`${directory}/a`)
  const names = backups.map(([days, revision, ...lines]) => {
    const name = `${timeAt(days).replaceAll(':', '-')}-node1`
    writeFileSync(`${directory}/a/${name}.db`, Buffer.alloc(1024))
    writeFileSync(`${directory}/a/${name}.info`, [`revision=${revision}`, 'keys=20', ...lines, ''].join('\n'))
    return name
  })
  const settings = `directory=$1 folder=$1/a cluster=test keep_last=2 keep_daily=0 keep_weekly=0 hold_days=14
utc() { date -u -d "$1" +%FT%TZ; }; free_in() { echo 0; }; sync() { :; }`
  const { code, stderr } = await runHere({ text: `${settings}\n${functions}\n${command}`, args: [directory] })
  expect(code, stderr).toBe(0)
  const files = readdirSync(`${directory}/a`)
  return backups.flatMap(([days], index) => (files.includes(`${names[index]}.db`) ? [days] : []))
}

// prettier-ignore
test.each<[string, Saved[], number[]]>([
  ['the last ones', [[1, 3], [2, 2], [3, 1]], [1, 2]],
  ['as many beside a future date', [[-30, 1], [1, 4], [2, 3], [3, 2]], [-30, 1, 2]],
  ['the newest data with a date in the past', [[1, 3], [2, 2], [900, 4]], [1, 2, 900]],
  ['as many beside suspect ones', [[1, 5, 'suspect=x'], [2, 4, 'failed=x'], [3, 3], [4, 2], [5, 1]], [1, 2, 3, 4]],
  ['as many beside those for frequent gaps', [[1, 5], [2, 4, 'interim=yes'], [3, 3, 'interim=yes'], [4, 2], [5, 1]], [1, 2, 4]],
  ['no suspect one for its test', [[1, 3], [2, 2], [3, 1, 'suspect=x', `tested=${timeAt(0)}`]], [1, 2]],
  ['the last one before a drop', [[1, 4], [2, 3], [3, 2, 'keys=120'], [4, 1, 'keys=120']], [1, 2, 3]],
  ['the last one before a slow drop', [[1, 3, 'keys=85'], [2, 2, 'keys=100'], [3, 1, 'keys=120']], [1, 2, 3]],
  ['a held one after the keys have grown again', [[1, 3], [2, 2], [9, 1, heldUntil(-5)]], [1, 2, 9]],
  ['a held one while only one date is later', [[1, 3], [3, 2], [16, 1, heldUntil(2)]], [1, 3, 16]],
  ['none after the hold', [[1, 4], [2, 3], [20, 2, 'keys=120', heldUntil(6)], [21, 1, 'keys=120']], [1, 2]],
])('keeps %s', async (_, backups, kept) => {
  expect(await left(backups, 'remove_old "$directory/a"')).toEqual(kept)
})

// prettier-ignore
test.each<[string, number, Saved[], number[]]>([
  ['the oldest', 1, [[1, 3], [2, 2], [3, 1]], [1, 2]],
  ['a suspect one first', 1, [[1, 3, 'suspect=x'], [2, 2], [3, 1]], [2, 3]],
  ['a tested one last', 1, [[1, 3], [2, 2], [3, 1, `tested=${timeAt(1)}`, 'all_keys=compared']], [1, 3]],
  ['one whose test may have compared no keys', 1, [[1, 3], [2, 2], [3, 1, `tested=${timeAt(1)}`]], [1, 2]],
  ['never the newest good one', 9, [[-30, 1], [1, 4, 'suspect=x'], [2, 3], [3, 2]], [2]],
  ['never the only data', 9, [[1, 2, 'suspect=x'], [2, 1, 'suspect=x']], [1]],
  ['never the one before the last drop', 9, [[1, 3], [2, 2, heldUntil(-5)], [3, 1, heldUntil(-4)]], [1, 2]],
  ['none of another cluster in the same directory', 9, [[1, 2, 'cluster=other'], [2, 1, 'cluster=other']], [1, 2]],
])('gives up %s for space', async (_, kib, backups, kept) => {
  expect(await left(backups, `give_up_until ${kib}`)).toEqual(kept)
})

// prettier-ignore
test.each<[string, Saved[], number[]]>([
  ['keeps those of an unknown cluster', [[1, 2], [2, 1]], [1, 2]],
  ['gives up those of an earlier ID of this cluster', [[1, 2, 'cluster=test'], [2, 1]], [1]],
])('outside the present directory, %s', async (_, backups, kept) => {
  expect(await left(backups, 'folder=$directory/b; give_up_until 9')).toEqual(kept)
})

// prettier-ignore
test.each<[string, number, Saved[], number[]]>([
  ['the oldest', 1, [[1, 3], [2, 2], [3, 1]], [1, 2]],
  ['never the newest good one', 9, [[1, 3, 'suspect=x'], [2, 2], [3, 1]], [2]],
  ['never the last tested one', 9, [[1, 3], [2, 2], [3, 1, `tested=${timeAt(1)}`, 'all_keys=compared']], [1, 3]],
])('gives up %s to leave a fifth free', async (_, kib, backups, kept) => {
  expect(await left(backups, `fifth_of() { echo ${kib}; }; leave_fifth 0`)).toEqual(kept)
})

test('gives up nothing for the fifth if all backups take less than a hundredth of the disk', async () => {
  const backups: Saved[] = [
    [1, 3],
    [2, 2],
    [3, 1],
  ]
  expect(await left(backups, 'fifth_of() { echo 1000000; }; leave_fifth 0')).toEqual([1, 2, 3])
})

test('the backup after a restore gives up none of the earlier cluster', async () => {
  const backups: Saved[] = [
    [1, 2, 'cluster=test'],
    [2, 1],
  ]
  expect(await left(backups, 'folder=$directory/b restore=latest; give_up_until 9')).toEqual([1, 2])
})

test.each(['remove_old "$folder"', 'give_up_until 9'])(
  '%s leaves the backups of another node alone',
  async (command) => {
    const backups: Saved[] = [
      [1, 3],
      [2, 2],
      [3, 1],
    ]
    expect(await left(backups, `other_nodes='node1 node2'; ${command}`)).toEqual([1, 2, 3])
    expect(await left(backups, `other_nodes='node10 1'; ${command}`)).not.toContain(3)
  },
)

test('a host without its marker does not take the directory of another cluster for its own', async () => {
  const backups: Saved[] = [1, 2, 3].map((days) => [days, 9 - days, 'cluster=other'])
  const tidy = 'formed=$1/none; found=$(present_folder); [ -z "$found" ] || remove_old "$found"'
  expect(await left(backups, tidy)).toEqual([1, 2, 3])
  expect(await left(backups, `cluster=other; ${tidy}`)).toEqual([1, 2])
})

test.each([
  [['cp', '{file}', '/mnt/nfs/{name}'], ['/mnt/nfs']],
  [['cp', '{file}', '/mnt/nfs/etcd-{name}.copy'], ['/mnt/nfs']],
  [['restic', '--repo=/mnt/nfs/repo', '--password-file={secrets}/pw', 'backup', '{file}'], ['/mnt/nfs/repo']],
  [['rsync', '{file}', 'copies@example.com:/srv/{name}', '/a b/*'], []],
])('finds the paths in %j', (words, paths) => {
  expect(copyPaths(words)).toEqual(paths)
})
