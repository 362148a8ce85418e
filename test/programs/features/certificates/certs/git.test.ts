import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { madePki, site } from '../../../../unit/features/certificates/certs/run.ts'

async function repository() {
  const at = site()
  await madePki(at)
  const git = (...args: string[]): string => execFileSync('git', ['-C', at.folder, ...args], { encoding: 'utf8' })
  git('init', '--quiet')
  return { ...at, git, path: (name: string) => join(at.folder, name) }
}

test('git add takes certificates and rules, but no private key', async () => {
  const { certs, run, git, path } = await repository()
  await certs('issue', 'app', '--out', path('app'))
  await certs('issue', 'job', '--out', path('app'))
  await certs('export', 'app', '--format', 'secret', '--out', path('k8s/app[1].yaml'))
  await run('monitoring', '--out', path('monitoring'), '--yes')
  // The directory of an earlier release.
  mkdirSync(path('old'))
  writeFileSync(path('old/ca.crt'), readFileSync(path('app/ca.crt')))
  await certs('export', 'app', '--format', 'pem', '--out', path('old'))
  git('add', '.')
  const added = git('ls-files').split('\n')
  expect(added).toEqual(expect.arrayContaining(['app/job.crt', 'old/app.crt', 'monitoring/etcd-rules.yml']))
  expect(added.filter((file) => /\.(key|yaml)$/.test(file))).toEqual([])
})

test("the user's .gitignore keeps its lines, and gets none for a key that it covers", async () => {
  const { certs, path, folder } = await repository()
  writeFileSync(path('.gitignore'), 'node_modules')
  await certs('issue', 'app', '--out', folder)
  expect(readFileSync(path('.gitignore'), 'utf8').split('\n')).toEqual(
    expect.arrayContaining(['node_modules', '/app.key']),
  )
  writeFileSync(path('.gitignore'), '*.key\n')
  await certs('issue', 'app', '--out', folder)
  expect(readFileSync(path('.gitignore'), 'utf8')).not.toContain('app.key')
})

test('no certificate is issued if Git tracks the place of its key', async () => {
  const { certs, git, path, folder } = await repository()
  writeFileSync(path('app.key'), 'old')
  git('add', 'app.key')
  const before = readdirSync(path('pki/prod'))
  expect((await certs('issue', 'app', '--out', folder, '--yes')).code).toBe(3)
  expect([readFileSync(path('app.key'), 'utf8'), readdirSync(path('pki/prod'))]).toEqual(['old', before])
})

test('a password that encrypts nothing is refused', async () => {
  const { certs, path } = await repository()
  await certs('issue', 'app', '--out', path('app'))
  const { code, stderr } = await certs('export', 'app', '--format', 'pem', '--out', path('app'), '--password', 'env:PW')
  expect([code, stderr]).toEqual([2, expect.stringContaining('--format p12')])
})
