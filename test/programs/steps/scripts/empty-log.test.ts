import { mkdir, readdir, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { archiveEmptyLog } from '#steps/scripts/start-and-restart.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

/** The first records of a log file of etcd 3.6: a checksum, the IDs of cluster and member, and an empty snapshot. */
const records = 'BAAAAAAAAIQIBBAAAAAAAAA='

test.each([
  ['without entries is moved away, as its member would never have a leader', '', [], ['member.DATE'], 60],
  ['that cannot be read stays', 'unreadable', [], ['member'], 60],
  ['with the first members stays', '{"id":1,"peerURLs":["http://10.0.0.1:2380"]}', [], ['member'], 60],
  ['of etcd 3.8 that continues after a snapshot stays', 'node1 https://10.0.0.1:2379', [], ['member'], 60],
  ['that continues after a snapshot stays', '', ['snap/0000000000000002-0000000000002711.snap'], ['member'], 60],
])('a log %s', async (_, entry, others, expected, ageS) => {
  const folder = await withLog(entry, ageS)
  await putPrograms(join(folder, 'bin'), { systemctl: ':', ...(entry === 'unreadable' ? { head: 'exit 1' } : {}) })
  for (const name of others) {
    await mkdir(dirname(join(folder, 'data/member', name)))
    await writeFile(join(folder, 'data/member', name), '')
  }
  expect(await dataAfter(folder)).toEqual(expected)
})

test.each([
  ['stays if its member then writes the first members', `echo peerURLs >>"$LOG"`, ['member']],
  ['is moved away if its member never writes them', ':', ['member.DATE']],
])('a new log without entries %s', async (_, meanwhile, expected) => {
  const folder = await withLog('', 0)
  await putPrograms(join(folder, 'bin'), { systemctl: ':', sleep: meanwhile.replace('$LOG', join(folder, logFile)) })
  expect(await dataAfter(folder)).toEqual(expected)
})

const logFile = 'data/member/wal/0000000000000000-0000000000000000.wal'

/** Creates a directory with `bin`, and `data` with a log that was written some seconds ago. */
async function withLog(entry: string, ageS: number): Promise<string> {
  const folder = await temporaryFolder(onTestFinished)
  await mkdir(join(folder, 'bin'))
  await mkdir(join(folder, dirname(logFile)), { recursive: true })
  const file = join(folder, logFile)
  await writeFile(file, Buffer.concat([Buffer.from(records, 'base64'), Buffer.from(entry), Buffer.alloc(4096)]))
  const writtenS = Date.now() / 1000 - ageS
  await utimes(file, writtenS, writtenS)
  return folder
}

/** Runs the script and returns the entries of the data directory. */
async function dataAfter(folder: string): Promise<string[]> {
  const args = [join(folder, 'data'), '', 'etcd', 'next']
  const { stdout } = await runHere({ text: `${archiveEmptyLog}echo "$@"`, args }, join(folder, 'bin'))
  expect(stdout.trim()).toBe('next')
  return (await readdir(join(folder, 'data'))).map((name) => name.replace(/\d.*/, 'DATE'))
}
