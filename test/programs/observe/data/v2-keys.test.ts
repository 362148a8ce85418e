import { mkdirSync, writeFileSync } from 'node:fs'

import { expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { readV2Keys, v2KeysOf, v2Sentence } from '#observe/data/v2-keys.ts'
import type { ReachedHost } from '#observe/state.ts'
import { cluster, host, reading } from '../../../unit/observe/samples.ts'
import { runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const functions = shellFile(import.meta.url, '../../../../src/observe/probe/v2-keys.sh')
const hex = (number: number): string => number.toString(16).padStart(16, '0')
const field = (tag: string, text: string): string => `${tag}${String.fromCodePoint(text.length)}${text}`

/** A request of the v2 API as the log has it. */
function request(line: string): string {
  const [method = '', path = ''] = line.split(' ')
  return `\0\u0008\u0001${field('\u0012', method)}${field('\u001A', path)}${field('"', 'value')}(\0`
}

test.each<[string, string[] | undefined, Record<number, string[]>, string[]]>([
  ['only the members', ['/0', '/0/members', '/1'], { 0: ['PUT /0/version', 'QGET /1/read'] }, []],
  ['keys in the snapshot', ['/1', '/1/a', '/1/a/b', '/1/c'], { 0: [] }, ['/a', '/c']],
  ['keys only in the log', undefined, { 0: ['PUT /1/a/b', 'POST /1/queue'] }, ['/a', '/queue']],
  ['a path whose length is a line break', undefined, { 0: ['PUT /1/1234567'] }, ['/1234567']],
  ['keys deleted after the snapshot', ['/1/a', '/1/ab'], { 0: ['DELETE /1/a'] }, ['/ab']],
  ['a directory that has outlived its key', undefined, { 0: ['PUT /1/a/b', 'DELETE /1/a/b'] }, ['/a']],
  ['a key that was set again', undefined, { 0: ['PUT /1/a', 'DELETE /1/a'], 9: ['PUT /1/a'] }, ['/a']],
  ['no requests from before the snapshot', [], { 0: ['PUT /1/expired'], 90: ['PUT /1/a'], 200: [] }, ['/a']],
])('the files of a stopped member show %s', async (_, paths, logs, keys) => {
  const data = await temporaryFolder(onTestFinished)
  for (const folder of ['snap', 'wal']) mkdirSync(`${data}/member/${folder}`, { recursive: true })
  if (paths !== undefined)
    writeFileSync(`${data}/member/snap/${hex(2)}-${hex(100)}.snap`, JSON.stringify(paths.map((Path) => ({ Path }))))
  for (const [sequence, [index, lines]] of Object.entries(logs).entries())
    writeFileSync(`${data}/member/wal/${hex(sequence)}-${hex(Number(index))}.wal`, lines.map(request).join(''))
  const found = await runHere({ text: `${functions}stored_v2_keys "$@"`, args: [data, `${data}/member/wal`, '0'] })
  expect(found).toMatchObject({ code: 0, stderr: '', stdout: keys.map((key) => `${key}\n`).join('') })
})

const of = cluster()
const stopped = { process: undefined, etcd: undefined }
const emulating = { process: { executable: '', upS: 9, environment: { ETCD_EXPERIMENTAL_ENABLE_V2V3: '/v2' } } }

test.each<[string, string, string, Partial<ReachedHost>, string[]]>([
  ['the list of a member counts more than files', 'v2 served', 'v2 stored /old', {}, []],
  ['a stopped member may have missed a deletion', '', 'v2 stored /old', stopped, []],
  ['files count if no member serves the API', 'v2 stored /b', 'v2 stored /a\nv2 stored /b', {}, ['/a', '/b']],
  ['emulated keys are in every snapshot', '', 'v2 served\nv2 served /a', emulating, []],
])('%s', (_, first, second, more, keys) => {
  const node1 = host(of, 'node1', { v2: readV2Keys(first) })
  const node2 = host(of, 'node2', { v2: readV2Keys(second), ...more })
  expect(v2KeysOf(reading({ node1, node2 }).observed)).toEqual(keys)
})

test('the sentence names a few keys, as text', () => {
  expect(v2Sentence([])).toBeUndefined()
  expect(v2Sentence(['/a\u001B[2J', '/b', '/c', '/d'])).toContain('(/a?[2J, /b, /c, …): they are in no snapshot')
})
