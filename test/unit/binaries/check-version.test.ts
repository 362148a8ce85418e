import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { refuseOtherVersion } from '#binaries/check-version.ts'
import { temporaryFolder } from './fakes.ts'

/** A program as Go links it: its strings in a row, and for each one a pointer and a length. */
function program(isLittleEndian: boolean, ...strings: string[]): Buffer {
  const [segments, texts, pointers, loadedAt] = [64, 128, 256, 0x400000n]
  const bytes = Buffer.alloc(512)
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  const number = (at: number, value: bigint | number): void => view.setBigUint64(at, BigInt(value), isLittleEndian)
  bytes[5] = isLittleEndian ? 1 : 2
  number(32, segments)
  view.setUint16(54, 56, isLittleEndian)
  view.setUint16(56, 1, isLittleEndian)
  number(segments + 16, loadedAt)
  number(segments + 32, bytes.length)
  let at = texts
  for (const [index, text] of strings.entries()) {
    bytes.write(text, at)
    number(pointers + index * 16, loadedAt + BigInt(at))
    number(pointers + index * 16 + 8, text.length)
    at += text.length
  }
  return bytes
}

test.each([
  [true, 'x86_64'],
  [false, 's390x'],
])('compares the whole version, whatever text follows it in the program (%s: %s)', async (isLittleEndian) => {
  const path = join(await temporaryFolder(), 'etcd')
  await writeFile(path, program(isLittleEndian, 'err', '3.6.14', '390625'))
  await expect(refuseOtherVersion(path, 'etcd', '3.6.14')).resolves.toBeUndefined()
  await expect(refuseOtherVersion(path, 'etcd', '3.6.1')).rejects.toMatchObject({
    answered: 'the file is of etcd 3.6.14',
  })
  await expect(refuseOtherVersion(path, 'etcd', '3.6.143')).rejects.toMatchObject({
    answered: 'the file is of etcd 3.6.14',
  })
})

test('a release candidate is not its release', async () => {
  const path = join(await temporaryFolder(), 'etcd')
  await writeFile(path, program(true, 'err', '3.8.0-rc.1', '0625'))
  await expect(refuseOtherVersion(path, 'etcd', '3.8.0-rc.1')).resolves.toBeUndefined()
  for (const other of ['3.8.0', '3.8.0-rc.10'])
    await expect(refuseOtherVersion(path, 'etcd', other)).rejects.toMatchObject({
      answered: 'the file is of etcd 3.8.0-rc.1',
    })
})
