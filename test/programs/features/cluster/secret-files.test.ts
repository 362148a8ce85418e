import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'

import { afterEach, expect, onTestFinished, test, vi } from 'vitest'

import { protectSecretFiles } from '#features/cluster/secret-files/protect.ts'
import { loadInventory } from '#inventory/load.ts'
import { openState } from '#state/state.ts'
import { addedByGit, git } from '../../../instruments/git.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'

afterEach(() => void vi.unstubAllEnvs())

function controller(keys: object = { state: { passphrase: { file: './secrets/state' } } }) {
  const folder = mkdtempSync(join(tmpdir(), 'secret-files-'))
  const write = (name: string, text = 'secret'): string => {
    const path = resolve(folder, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
    chmodSync(path, 0o644)
    return path
  }
  const inventory = { cluster: 'prod', version: usualRelease, nodes: { node1: { address: '10.0.0.1' } }, ...keys }
  const file = write('inventory.mjs', `export default ${JSON.stringify(inventory)}\n`)
  const protect = async () => {
    const cluster = await loadInventory(file)
    return protectSecretFiles({ cluster, state: openState(cluster) })
  }
  const alarms = async () => (await protect()).filter(({ severity }) => severity !== 'note')
  return { folder, write, protect, alarms }
}

const modeOf = (path: string): number => statSync(path).mode & 0o777

test.each([true, false])('every secret file is closed and ignored; in a repository: %s', async (isRepository) => {
  const file = (name: string) => ({ file: `./secrets/${name}` })
  const { folder, write, protect, alarms } = controller({
    ssh: { key: ['./secrets/key', './public-key'], passphrase: file('ssh'), sudo: { password: file('sudo') } },
    tls: { pki: { passphrase: file('ca') } },
    auth: { users: { app: { roles: [], password: file('app') } } },
    backup: { copyWith: ['cp', '{file}', '{secrets}/s3'], secrets: { s3: file('s3') } },
    state: { passphrase: file('state') },
  })
  if (isRepository) git(folder, 'init', '--quiet')
  const secrets = ['key', 'ssh', 'sudo', 'ca', 'app', 's3', 'state'].map((name) => write(`secrets/${name}`))
  write('public-key', 'ssh-ed25519 AAAA')
  write('secrets/README')
  // As 1.4.0 has left it, and a copy of pki/ without its hidden files.
  write('.etcd-deploy/prod.operation.json')
  write('pki/prod/1/ca.key')
  expect(await alarms()).toEqual([])
  expect(secrets.map(modeOf)).toEqual(secrets.map(() => 0o600))
  expect(modeOf(join(folder, '.etcd-deploy'))).toBe(0o700)
  expect(addedByGit(folder)).toEqual(['inventory.mjs', 'public-key', 'secrets/README'])
  expect(await protect()).toEqual([])
})

test('tracked secrets are reported until the printed command has run', async () => {
  const { folder, write, alarms } = controller()
  for (const name of ['secrets/state', 'pki/prod/1/ca.key', '.etcd-deploy/prod.operation.json']) write(name)
  git(folder, 'init', '--quiet')
  git(folder, 'add', '.')
  git(folder, 'commit', '-m', 'all')
  const warnings = await alarms()
  expect(warnings).toMatchObject([{ code: 'secret-in-git', severity: 'attention' }])
  execFileSync('sh', ['-c', warnings[0]?.next[0] ?? ''])
  expect([await alarms(), addedByGit(folder), git(folder, 'ls-files')]).toEqual([[], [], 'inventory.mjs\n'])
})

test.each([
  ['git-crypt', []],
  ['lfs', [{ code: 'secret-in-git' }]],
])('files that are committed through the filter %s', async (filter, expected) => {
  const { folder, write, alarms } = controller()
  git(folder, 'init', '--quiet')
  git(folder, 'config', `filter.${filter}.clean`, 'base64')
  write('.gitattributes', `secrets/** filter=${filter}\npki/** filter=${filter}\n`)
  for (const name of ['secrets/state', 'pki/prod/1/ca.key']) write(name)
  git(folder, 'add', '.')
  expect(await alarms()).toMatchObject(expected)
  expect(existsSync(join(folder, 'pki/.gitignore'))).toBe(filter === 'lfs')
})

test('a secret is ignored if this clone lacks the filter that should encrypt it', async () => {
  const { folder, write, alarms } = controller()
  git(folder, 'init', '--quiet')
  write('.gitattributes', 'secrets/** filter=git-crypt\n')
  write('secrets/state')
  expect([await alarms(), addedByGit(folder)]).toEqual([[], ['.gitattributes', 'inventory.mjs']])
})

test('a volume of Kubernetes is left alone', async () => {
  const { folder, write, protect } = controller()
  const path = write('secrets/..2026_01_05_12_00_00.1/state')
  symlinkSync('..2026_01_05_12_00_00.1', join(folder, 'secrets/..data'))
  symlinkSync('..data/state', join(folder, 'secrets/state'))
  expect([await protect(), modeOf(path), existsSync(join(dirname(path), '.gitignore'))]).toEqual([[], 0o644, false])
})

test.runIf(process.geteuid?.() === 0)('the file of another user is left alone', async () => {
  const { write, protect } = controller()
  const path = write('secrets/state')
  chownSync(path, 12345, 12345)
  expect([await protect(), modeOf(path)]).toEqual([[], 0o644])
})

test('an open file elsewhere keeps its mode, and the printed command closes it', async () => {
  // The directory of the tests is private.
  const shared = mkdtempSync('/tmp/etcd-deploy-shared-')
  onTestFinished(() => rmSync(shared, { recursive: true }))
  chmodSync(shared, 0o755)
  const { write, protect } = controller({ state: { passphrase: { file: join(shared, 'state') } } })
  const path = write(join(shared, 'state'))
  vi.stubEnv('GITLAB_CI', 'true')
  expect(await protect()).toEqual([])
  vi.stubEnv('GITLAB_CI', '')
  const warnings = await protect()
  expect([warnings, modeOf(path)]).toMatchObject([[{ code: 'secret-exposed', severity: 'attention' }], 0o644])
  execFileSync('sh', ['-c', warnings[0]?.next[0] ?? ''])
  expect(await protect()).toEqual([])
})

test('a machine without Git gives no warning, and a failure of Git only a note', async () => {
  const { folder, write, protect } = controller()
  chmodSync(write('secrets/state'), 0o600)
  write('.git', 'no repository')
  expect(await protect()).toMatchObject([{ severity: 'note' }])
  vi.stubEnv('PATH', folder)
  expect(await protect()).toEqual([])
})
