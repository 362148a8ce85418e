import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { addedByGit, git } from '../../instruments/git.ts'
import { program } from '../../instruments/run-cli.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { expectSaved, listedBackups } from '../support/backups.ts'
import { eventsOf, expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

let site: Site
const path = (name: string): string => join(site.folder, name)
const run = (...command: string[]) => expectDone(site.run(command, { cwd: site.folder }))

/** All that is meant for Git. `state/` has the logs of the test's runs. */
const harmless = /(^|\/)(inventory\.ts|README|etcd-\w+\.(yml|json)|\w+\.crt)$|^state\//
const secretsInGit = (): string[] => addedByGit(site.folder).filter((name) => !harmless.test(name))

beforeAll(async () => {
  await labReset(['node1'])
  site = await newSite({
    nodes: ['node1'],
    tls: { pki: { passphrase: { file: './secrets/ca' } } },
    backup: { every: '6h' },
    metricsPort: 2381,
    state: { passphrase: { file: './secrets/state' } },
  })
  mkdirSync(path('secrets'))
  writeFileSync(path('secrets/README'), '')
  for (const name of ['ca', 'state'])
    writeFileSync(path(`secrets/${name}`), `${name} oblong tundra 7 velvet quorum 31 mango`)
  await run('up')
  await hostOutput('node1', 'etcdctl put /app/a 1')
  await expectSaved('node1')
})
afterAll(() => site.remove())

test.each([
  ['before git init', 'early'],
  ['in a repository', 'late'],
])('no command leaves a secret for git add: %s', async (_, folder) => {
  const cwd = path(folder)
  mkdirSync(cwd)
  writeFileSync(join(cwd, 'README'), '')
  const deploy = (words: string): Buffer =>
    execFileSync('sh', ['-ec', `deploy() { "$NODE" "$PROGRAM" "$@" -i ../inventory.ts; }; deploy ${words}`], {
      cwd,
      env: { ...process.env, ...site.env, NODE: process.execPath, PROGRAM: program, P12: 'password' },
      stdio: 'pipe',
    })
  const backup = (await listedBackups(site))[0]?.name ?? ''
  const secrets = {
    'etcd[1].db': `snapshot save 'etcd[1].db'`,
    'piped.db': 'snapshot save - >piped.db',
    [`${backup}.db`]: `backup fetch ${backup}`,
    'vault.key': 'certs issue vault --out .',
    'vault/vault.key': 'certs export vault --format pem',
    'vault.p12': 'certs export vault --format p12 --password env:P12',
    'vault.yaml': 'certs export vault --format secret --out vault.yaml',
    'piped.yaml': 'certs export vault --format secret --out /dev/stdout >piped.yaml',
    'recording.json': 'diagnose --out recording.json || [ $? = 4 ]',
    passphrase: 'state passphrase --generate >passphrase',
  }
  for (const [file, words] of Object.entries(secrets)) {
    deploy(words)
    expect(statSync(join(cwd, file)).mode & 0o777, file).toBe(0o600)
  }
  deploy('monitoring --out monitoring')
  await hostOutput('node1', 'etcdctl del /app/a')
  deploy(`keys restore /app/ --from ${backup} --yes`)
  expect(readdirSync(path('.etcd-deploy/snapshots'))).toContainEqual(expect.stringMatching(/\.undo$/))
  expect(secretsInGit()).toEqual([])
  expect(addedByGit(site.folder)).toEqual(
    expect.arrayContaining([`${folder}/README`, `${folder}/vault.crt`, 'secrets/README']),
  )
})

test('a paused operation leaves neither its record nor the keys for clients', async () => {
  // 1.4.0 wrote none.
  rmSync(path('.etcd-deploy/.gitignore'))
  await site.run(['rotate-certs', '--ca', '--yes', '--allow-downtime'])
  expect(
    ['.etcd-deploy/test.operation.json', 'pki/test/clients/vault/vault.key'].filter((name) => !existsSync(path(name))),
  ).toEqual([])
  expect(secretsInGit()).toEqual([])
  await run('rotate-certs', '--ca', '--abort', '--yes', '--allow-downtime')
})

test('state fetch brings a pki/ that Git ignores', async () => {
  rmSync(site.pki, { recursive: true })
  await run('state', 'fetch')
  expect([existsSync(path('pki/test/1/ca.key')), secretsInGit()]).toEqual([true, []])
})

test('status and up report a committed secret, until the printed command has run', async () => {
  const status = async (): Promise<ClusterStatus> => JSON.parse((await site.run('status')).stdout) as ClusterStatus
  git(site.folder, 'add', '--force', 'secrets/ca')
  const { exitCode, warnings } = await status()
  const warning = warnings.find(({ code }) => code === 'secret-in-git')
  expect([exitCode, warning?.severity]).toEqual([4, 'attention'])
  expect(eventsOf(await site.run('up'), 'warning').map(({ code }) => code)).toContain('secret-in-git')
  execFileSync('sh', ['-c', warning?.next[0] ?? ''])
  expect(await status()).toMatchObject({ exitCode: 0 })
  expect([secretsInGit(), statSync(path('secrets/ca')).mode & 0o777]).toEqual([[], 0o600])
})
