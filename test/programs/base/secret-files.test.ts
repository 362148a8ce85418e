import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { describe, expect, onTestFinished, test, vi } from 'vitest'

import { writeFiles } from '#base/durable-files.ts'
import { createSecretFile, isStream, prepareSecretOutput, writeSecretToStream } from '#base/secret-files.ts'
import { Secret } from '#base/secret.ts'
import { addedByGit, git } from '../../instruments/git.ts'

function newFolder(isRepository: boolean) {
  const folder = mkdtempSync(join(tmpdir(), 'secret-files-'))
  if (isRepository) git(folder, 'init', '--quiet')
  const path = (name: string): string => join(folder, name)
  return { folder, path, write: (name: string) => writeFiles([{ path: path(name), content: 'secret' }]) }
}

describe.each([
  ['in a repository', true],
  ['before git init', false],
])('%s', (_, isRepository) => {
  test("Git ignores each secret, whatever its name, and none of the user's files", () => {
    const { folder, path, write } = newFolder(isRepository)
    const secrets = ['a*.db', 'b?.db', 'c[1].db', '#d', '!e', 'f ', ':g', 'h\\i', 'j\nk', 'ü', 'l [m]/n.key']
    const others = ['ab.db', 'bb.db', 'c1.db', 'f', 'l [m]/n.crt', 'sub/#d']
    for (const name of secrets) write(name)
    mkdirSync(path('sub'))
    for (const name of others) writeFileSync(path(name), '')
    expect(addedByGit(folder)).toEqual(others)
    expect(secrets.map((name) => statSync(path(name)).mode & 0o777)).toEqual(secrets.map(() => 0o600))
  })

  test('the temporary files of killed runs are ignored, and a rerun adds no line', async () => {
    const { folder, path, write } = newFolder(isRepository)
    write('app.key')
    await (await createSecretFile(path('.etcd.db.etcd-deploy.12'))).close()
    const rules = readFileSync(path('.gitignore'), 'utf8')
    write('app.key')
    await (await createSecretFile(path('.other.db.etcd-deploy.345'))).close()
    writeFileSync(path('.app.key.new-0123456789ab'), '')
    expect([readFileSync(path('.gitignore'), 'utf8'), addedByGit(folder)]).toEqual([rules, []])
  })

  test('a rule of the user that takes the file back is overridden', () => {
    const { folder, path, write } = newFolder(isRepository)
    writeFileSync(path('.gitignore'), '*\r\n/app.key\r\n!*.key')
    write('app.key')
    expect(addedByGit(folder)).toEqual([])
  })

  test.runIf(process.platform === 'linux')('a file that the shell has opened for the output is protected', () => {
    const { folder, path } = newFolder(isRepository)
    const descriptor = openSync(path('passphrase'), 'w', 0o644)
    prepareSecretOutput(descriptor)
    closeSync(descriptor)
    expect([statSync(path('passphrase')).mode & 0o777, addedByGit(folder)]).toEqual([0o600, []])
  })
})

test('a tracked file is refused, also if it was deleted or is named through a link, and the advice works', () => {
  const { folder, path, write } = newFolder(true)
  mkdirSync(path('real'))
  symlinkSync('real', path('link'))
  writeFileSync(path('real/a[1].db'), 'old')
  writeFileSync(path('real/a1.db'), 'other')
  git(folder, 'add', '.')
  rmSync(path('real/a[1].db'))
  const command = `git -C ${folder} --literal-pathspecs rm -rf --cached -- 'real/a[1].db'`
  const refusal = { code: 'secret-in-git', exitCode: 3, next: [expect.stringContaining(command)] }
  expect(() => write('link/a[1].db')).toThrow(expect.objectContaining(refusal))
  execFileSync('sh', ['-c', command])
  write('link/a[1].db')
  expect([addedByGit(folder), git(folder, 'ls-files')]).toEqual([[], 'link\nreal/a1.db\n'])
})

test('a read-only .gitignore stays as it is, and the secret is refused only if that file wants it in Git', () => {
  const { folder, path, write } = newFolder(true)
  mkdirSync(path('a*'))
  writeFileSync(path('a*/.gitignore'), '!wanted.key\n', { mode: 0o444 })
  write('a*/app.key')
  expect(() => write('a*/wanted.key')).toThrow(expect.objectContaining({ code: 'secret-in-git' }))
  expect([readFileSync(path('a*/.gitignore'), 'utf8'), addedByGit(folder)]).toEqual(['!wanted.key\n', []])
})

test('a directory like /tmp gets no .gitignore, and a link of that name is not followed', () => {
  const shared = newFolder(false)
  chmodSync(shared.folder, 0o1777)
  shared.write('etcd.db')
  expect(readdirSync(shared.folder)).toEqual(['etcd.db'])
  const { path, write } = newFolder(false)
  symlinkSync(path('elsewhere'), path('.gitignore'))
  write('etcd.db')
  expect([existsSync(path('etcd.db')), existsSync(path('elsewhere'))]).toEqual([true, false])
})

test('the file is ignored on a machine without Git too', () => {
  const { folder, write } = newFolder(true)
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('PATH', folder)
  write('app.key')
  vi.unstubAllEnvs()
  expect(addedByGit(folder)).toEqual([])
})

test('a named pipe gets the secret, and stays a pipe', async () => {
  const { folder, path } = newFolder(false)
  execFileSync('mkfifo', [path('pipe')])
  const read = readFile(path('pipe'), 'utf8')
  expect(['/dev/stdout', path('pipe'), folder].map(isStream)).toEqual([true, true, false])
  writeSecretToStream(path('pipe'), new Secret('secret'))
  expect([await read, readdirSync(folder)]).toEqual(['secret', ['pipe']])
})
