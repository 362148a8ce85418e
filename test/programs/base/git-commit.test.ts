import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { commitOf } from '#base/git/repository.ts'

test('a file is modified if it or one of the others is not as in the commit', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'commit-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Ana', '-c', 'user.email=ana@example.org', ...args], { cwd, encoding: 'utf8' })
  const write = (name: string, text: string): string => (writeFileSync(join(cwd, name), text), join(cwd, name))
  const [inventory, imported] = [write('inventory.ts', 'one'), write('nodes.ts', 'one')]
  expect(commitOf(inventory, [])).toBeUndefined()
  git('init', '-q')
  expect(commitOf(inventory, [])).toBeUndefined()

  write('.gitignore', 'ignored.ts\n')
  git('add', '-A')
  git('commit', '-qm', 'Begin')
  const commit = git('rev-parse', 'HEAD').trim()
  write('nodes.ts', 'two')
  expect(commitOf(inventory, ['/elsewhere/shared.ts'])).toEqual({ commit, modified: false })
  for (const other of [imported, write('untracked.ts', ''), write('ignored.ts', '')])
    expect(commitOf(inventory, [other]), other).toEqual({ commit, modified: true })
})
