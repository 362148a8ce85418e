import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { InitOptions } from '#editing/answers.ts'
import { init } from '#features/cluster/init/command.ts'
import { tryHosts } from '#features/cluster/init/try-hosts.ts'
import { loadInventory } from '#inventory/load.ts'
import * as connect from '#session/connect.ts'
import { ed25519Pair } from '../../../../instruments/ed25519-pair.ts'
import { usualRelease } from '../../../../lab/releases/versions.ts'
import { factorServer, hostKey, nobodyThere } from '../../../host/ssh-server.ts'
import { minimal, resolved } from '../../../inventory/samples.ts'

let directory: string
let output = { stdout: '', stderr: '' }

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'etcd-deploy-init-'))
  output = { stdout: '', stderr: '' }
  for (const stream of ['stdout', 'stderr'] as const)
    vi.spyOn(process[stream], 'write').mockImplementation((text) => ((output[stream] += String(text)), true))
})

afterEach(() => {
  vi.restoreAllMocks()
  rmSync(directory, { recursive: true })
})

const nodes = 'node1=10.0.0.1 node2=10.0.0.2 node3=10.0.0.3'

function initHere(options: Partial<InitOptions> = {}, name = 'inventory.ts'): Promise<number> {
  const inventory = join(directory, name)
  return init({ inventory, cluster: 'prod', etcd: usualRelease, nodes, try: false, ...options }, '1.2.3')
}

function contentOf(name: string): string {
  return readFileSync(join(directory, name), 'utf8')
}

test('writes a readable inventory that loads', async () => {
  expect(await initHere({ sshUser: 'deploy', sshSudo: 'prompt', tls: 'mutual' })).toBe(0)
  expect(contentOf('inventory.ts')).toBe(`import { defineInventory } from 'etcd-deploy'

// \`etcd-deploy inventory\` shows all values with their defaults, \`etcd-deploy plan\` shows what \`up\` would change.
// etcd is downloaded from GitHub. Without internet, add binaries: { file: './etcd.tar.gz' } with the tarball of the release.
export default defineInventory({
  cluster: 'prod',
  version: '${usualRelease}',
  nodes: {
    node1: { address: '10.0.0.1' },
    node2: { address: '10.0.0.2' },
    node3: { address: '10.0.0.3' },
  },
  ssh: { user: 'deploy', sudo: { password: 'prompt' } },
  tls: { mode: 'mutual' },
})
`)
  const cluster = await loadInventory(join(directory, 'inventory.ts'), { connects: false })
  expect(cluster.nodes.map(({ name, ssh }) => `${name} ${ssh.user}@${ssh.host}`)).toEqual([
    'node1 deploy@10.0.0.1',
    'node2 deploy@10.0.0.2',
    'node3 deploy@10.0.0.3',
  ])
  expect(output.stdout).toBe('')
  expect(readdirSync(directory).toSorted()).toEqual(['inventory.ts', 'package.json'])
})

test.each(["o'neil", '\\', '${process.exit()}', "'}),process.exit(),({'"])(
  'escapes special characters in values: %s',
  async (user) => {
    expect(await initHere({ sshUser: user })).toBe(0)
    const cluster = await loadInventory(join(directory, 'inventory.ts'), { connects: false })
    expect(cluster.nodes[0]?.ssh.user).toBe(user)
  },
)

test('keeps an existing file, with exit code 2 and without questions', async () => {
  writeFileSync(join(directory, 'inventory.ts'), 'mine')
  expect(await init({ inventory: join(directory, 'inventory.ts') }, '1.2.3')).toBe(2)
  expect(output.stderr).toMatch(/inventory\.ts already exists and was not overwritten/)
  expect(contentOf('inventory.ts')).toBe('mine')
  expect(readdirSync(directory)).toEqual(['inventory.ts'])
})

test.each([
  ['inventory.yaml', /has no valid name for an inventory/],
  ['gone/inventory.ts', /does not exist/],
])('rejects the path %s with exit code 2', async (name, message) => {
  expect(await initHere({}, name)).toBe(2)
  expect(output.stderr).toMatch(message)
  expect(readdirSync(directory)).toEqual([])
})

test('without a terminal, lists missing flags, also as JSON, with exit code 2', async () => {
  expect(await init({ inventory: join(directory, 'inventory.ts'), etcd: usualRelease, json: true }, '1.2.3')).toBe(2)
  expect(JSON.parse(output.stdout)).toMatchObject({
    type: 'error',
    error: { exitCode: 2, message: expect.stringMatching(/^--cluster, --nodes are missing/) as string },
  })
  expect(readdirSync(directory)).toEqual([])
})

test('writes a package.json for code completion in editors', async () => {
  expect(await initHere({ json: true })).toBe(0)
  // No registry has the package, so it must not be a dependency by its version.
  expect(JSON.parse(contentOf('package.json'))).toEqual({ private: true, type: 'module' })
  expect(JSON.parse(output.stdout)).toEqual({
    v: 1,
    type: 'init',
    cluster: 'prod',
    file: join(directory, 'inventory.ts'),
    hosts: null,
    package: { file: join(directory, 'package.json'), etcdDeploy: 'written' },
  })
})

test('does not change an existing package.json, but prints how to add the dependency', async () => {
  writeFileSync(join(directory, 'package.json'), '{"name":"site" }')
  expect(await initHere()).toBe(0)
  expect(contentOf('package.json')).toBe('{"name":"site" }')
  expect(output.stderr).toMatch(/run in \/.*: npm install --save-dev PATH\/etcd-deploy-1\.2\.3\.tgz/)
})

test.each(['{"dependencies":{"etcd-deploy":"*"}}', '{"devDependencies":{"etcd-deploy":"file:x.tgz"}}'])(
  'accepts a package.json of the same repository with the dependency: %s',
  async (content) => {
    mkdirSync(join(directory, '.git'))
    mkdirSync(join(directory, 'etcd'))
    writeFileSync(join(directory, 'package.json'), content)
    expect(await initHere({}, 'etcd/inventory.ts')).toBe(0)
    expect(existsSync(join(directory, 'etcd/package.json'))).toBe(false)
    expect(output.stderr).not.toContain('editor')
  },
)

test('prints the next commands with the path of the inventory', async () => {
  expect(await initHere({}, 'dr.ts')).toBe(0)
  expect(output.stderr).toMatch(/next: etcd-deploy plan -i (\/\S+\/dr\.ts), then etcd-deploy up -i \1$/m)
})

test('reports an unreachable host', async () => {
  const { host, port } = await nobodyThere()
  const cluster = resolved(minimal({ nodes: { node1: { address: '10.0.0.1', ssh: { host, port, key: [] } } } }))
  const { ready, problems } = await tryHosts(cluster, {
    options: {},
    ask: { confirm: fail, typed: fail, text: fail, secret: fail },
    reveal: () => Promise.resolve(new Secret('')),
    signal: AbortSignal.timeout(20_000),
    print: () => {},
  })
  expect(ready).toEqual([])
  expect(problems).toEqual([expect.objectContaining({ host: 'node1', message: expect.stringContaining('refused') })])
})

test('asks for a second factor, and names the host', async () => {
  const user = ed25519Pair()
  writeFileSync(join(directory, 'key'), user.private, { mode: 0o600 })
  const { target, factors } = await factorServer(hostKey(), user.public)
  const { host, port } = target
  const ssh = {
    host,
    port,
    user: 'root',
    key: join(directory, 'key'),
    agent: false,
    knownHosts: join(directory, 'known'),
  }
  const cluster = resolved(minimal({ nodes: { node1: { address: '10.0.0.1', ssh } } }))
  const asked: string[] = []
  const { isTTY } = process.stdin
  process.stdin.isTTY = true
  onTestFinished(() => void (process.stdin.isTTY = isTTY))
  await tryHosts(cluster, {
    options: {},
    ask: {
      confirm: () => Promise.resolve(true),
      typed: fail,
      text: fail,
      secret: (label) => (asked.push(label), Promise.resolve(new Secret('123456'))),
    },
    reveal: fail,
    signal: AbortSignal.timeout(20_000),
    print: () => {},
  })
  expect(asked).toEqual(['node1: Verification code'])
  expect(factors).toEqual(['publickey', 'keyboard-interactive 123456'])
})

test('writes nothing if a host is not ready', async () => {
  const error = new DeployError({ host: 'node1', message: 'the login was rejected' })
  vi.spyOn(connect, 'connectToAll').mockResolvedValue(new Map([['node1', { kind: 'unreachable', error }]]))
  expect(await initHere({ nodes: 'node1=192.0.2.1', try: true })).toBe(1)
  expect(output.stderr).toContain('the login was rejected')
  expect(output.stderr).toContain('no inventory was written; to write it without these checks, add --no-try')
  expect(readdirSync(directory)).toEqual([])
})

function fail(): Promise<never> {
  throw new Error('unexpected question')
}
