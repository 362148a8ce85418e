import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeAll, beforeEach, afterEach, expect, test } from 'vitest'

import { runEtcdDeploy, type Run } from '../../instruments/run-cli.ts'
import { labHost, labReset, stateFiles, type NodeName } from '../../lab/lab.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { fetchTarball } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
/** The temporary home directory of the user, and the directory for the inventory. */
let home: string
let folder: string

beforeAll(async () => {
  await labReset(hosts)
})

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'etcd-deploy-init-'))
  folder = join(home, 'prod')
  mkdirSync(join(home, '.ssh'))
  mkdirSync(folder)
  copyFileSync(stateFiles.knownHosts, join(home, '.ssh/known_hosts'))
})

afterEach(() => rmSync(home, { recursive: true }))

function run(args: string[]): Promise<Run> {
  const env = { HOME: home, XDG_STATE_HOME: join(home, 'state'), SSH_AUTH_SOCK: undefined }
  return runEtcdDeploy(args, { cwd: folder, env, timeoutMs: 150_000 })
}

function flags(...more: string[]): string[] {
  const nodes = hosts.map((name) => `${name}=${labHost(name).address}`).join(' ')
  return ['init', '--cluster', 'test', '--etcd', usualRelease, '--nodes', nodes, '--ssh-key', stateFiles.key, ...more]
}

test('init tests the hosts and writes an inventory that up accepts', async () => {
  const before = await footprints(hosts)
  const tarball = await fetchTarball(usualRelease)
  const { code, stdout, stderr } = await run(flags('--ssh-user', 'deploy', '--binaries', tarball, '--json'))
  expect(code, stdout + stderr).toBe(0)
  const result = JSON.parse(stdout) as { hosts: { host: string; where: string; systemd: number }[] }
  expect(result.hosts.map(({ host, where }) => `${host} ${where}`)).toEqual(
    hosts.map((name) => `${name} deploy@${labHost(name).address}:22`),
  )
  for (const { systemd } of result.hosts) expect(systemd).toBeGreaterThan(218)
  expect(await footprints(hosts)).toEqual(before)

  const shown = await run(['inventory', '--json'])
  expect(shown.code, shown.stderr).toBe(0)
  const up = await run(['up', '--json'])
  expect(up.code, up.stdout + up.stderr).toBe(0)
  await expectHealthy('node1')
})

test('init names a host on which the user cannot become root, and writes nothing', async () => {
  const { code, stderr } = await run(flags('--ssh-user', 'ops'))
  expect(code, stderr).toBe(1)
  for (const host of hosts) expect(stderr).toContain(host)
  expect(stderr).toMatch(/sudo asks for a password/)
  expect(existsSync(join(folder, 'inventory.ts'))).toBe(false)
})

test('init accepts the password of sudo in a file', async () => {
  const { code, stderr } = await run(flags('--ssh-user', 'ops', '--ssh-sudo', `file:${stateFiles.opsPassword}`))
  expect(code, stderr).toBe(0)
  expect(readFileSync(join(folder, 'inventory.ts'), 'utf8')).toContain(
    `password: { file: '${stateFiles.opsPassword}' }`,
  )
})

test('without a terminal init refuses unknown host keys with exit code 3, unless a flag accepts them', async () => {
  writeFileSync(join(home, '.ssh/known_hosts'), '')
  const refused = await run(flags('--ssh-user', 'root', '--ssh-sudo', 'no'))
  expect(refused.code, refused.stderr).toBe(3)
  expect(existsSync(join(folder, 'inventory.ts'))).toBe(false)
  const accepted = await run(flags('--ssh-user', 'root', '--ssh-sudo', 'no', '--accept-new-host-keys'))
  expect(accepted.code, accepted.stderr).toBe(0)
  expect(readFileSync(join(home, '.ssh/known_hosts'), 'utf8')).toContain(labHost('node1').address)
})
