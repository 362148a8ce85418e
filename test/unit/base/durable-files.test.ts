import { existsSync, mkdtempSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, it } from 'vitest'

import { appendToFile, makeDirectory } from '#base/durable-files.ts'

const folder = mkdtempSync(join(tmpdir(), 'make-directory-'))

it('creates missing parents too', () => {
  makeDirectory(join(folder, 'a/b/c'), 0o700)
  expect(statSync(join(folder, 'a/b')).mode & 0o777).toBe(0o700)
  expect(() => makeDirectory(join(folder, 'a/b/c'), 0o700)).not.toThrow()
})

// Node's own function would never return here.
it.runIf(existsSync('/proc/self'))('fails if the parent exists, but does not accept new entries', () => {
  expect(() => makeDirectory('/proc/etcd-deploy/runs', 0o700)).toThrow('ENOENT')
})

it('fails if a file is in the way', () => {
  writeFileSync(join(folder, 'file'), '')
  expect(() => makeDirectory(join(folder, 'file'), 0o700)).toThrow('EEXIST')
  expect(() => makeDirectory(join(folder, 'file/below'), 0o700)).toThrow('ENOTDIR')
})

it('appends to /dev/null, which is a usual place for host keys', () => {
  expect(() => appendToFile('/dev/null', Buffer.from('line\n'), 0o600)).not.toThrow()
})
