// Needs Linux: it runs shell code for hosts.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { mountInsteadOfLink } from '#preflight/paths.ts'

/** Runs the command with a directory in place of /, where `mount` does nothing. Returns the line for /etc/fstab. */
function run(root: string, path: string): string {
  const data = join(root, 'data')
  const command = mountInsteadOfLink(path === '' ? data : join(data, path), data).replace(
    '/etc/fstab',
    join(root, 'fstab'),
  )
  execFileSync('sh', ['-c', `mount() { :; }; ${command}`])
  return readFileSync(join(root, 'fstab'), 'utf8')
}

const newRoot = (): string => realpathSync(mkdtempSync(join(tmpdir(), 'bind-mount-')))

test('mounts the target of a linked data directory in its place', () => {
  const root = newRoot()
  mkdirSync(join(root, 'disk/member'), { recursive: true })
  symlinkSync(join(root, 'disk'), join(root, 'data'))
  expect(run(root, '')).toBe(`${root}/disk ${root}/data none bind 0 0\n`)
  expect(readdirSync(join(root, 'data'))).toEqual([])
  expect(readdirSync(join(root, 'disk'))).toEqual(['member'])
})

test('mounts a parent of the target of a linked member directory', () => {
  const root = newRoot()
  mkdirSync(join(root, 'disk'))
  mkdirSync(join(root, 'data'))
  writeFileSync(join(root, 'disk/db'), '')
  symlinkSync(join(root, 'disk'), join(root, 'data/member'))
  expect(run(root, 'member')).toBe(`${root}/disk.d ${root}/data none bind 0 0\n`)
  expect(readdirSync(join(root, 'disk.d/member'))).toEqual(['db'])
  expect(readdirSync(join(root, 'data'))).toEqual([])
})
