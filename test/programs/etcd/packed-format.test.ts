import { execFileSync } from 'node:child_process'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'

import { expect, test } from 'vitest'

import { packedFormat } from '#etcd/snapshot/packed-format.ts'

const folder = mkdtempSync(join(tmpdir(), 'packed-'))
writeFileSync(join(folder, 's.db'), 'a snapshot')
const tar = execFileSync('tar', ['-C', folder, '-cf', '-', 's.db'])

test.each<[string, Uint8Array, string]>([
  ['zip', Buffer.from('504b0304', 'hex'), 'unzip s'],
  ['tar', tar, 'tar -xf s'],
  ['tar and gzip', gzipSync(tar), 'tar -xzf s'],
  ['gzip', gzipSync('a snapshot'), 'gunzip s'],
  ['xz', Buffer.from('fd377a585a00', 'hex'), 'unxz s'],
])('names the command that unpacks %s', (_, start, command) => {
  expect(packedFormat(start.subarray(0, 4096), 's')?.next).toBe(`unpack it first: ${command}`)
})

test('a snapshot is not packed', () => expect(packedFormat(new Uint8Array(4096), 's')).toBeUndefined())
