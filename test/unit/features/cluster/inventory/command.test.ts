import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { inventory } from '#features/cluster/inventory/command.ts'
import { usualRelease } from '../../../../lab/releases/versions.ts'

let directory: string
let output = { stdout: '', stderr: '' }

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'etcd-deploy-inventory-'))
  output = { stdout: '', stderr: '' }
  vi.stubEnv('NO_COLOR', '1')
  for (const stream of ['stdout', 'stderr'] as const)
    vi.spyOn(process[stream], 'write').mockImplementation((text) => ((output[stream] += String(text)), true))
})

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
  rmSync(directory, { recursive: true })
})

/** Writes an inventory. Its keys do not exist, because no test connects. */
function written(nodes: string, ssh = `{ user: 'deploy', key: 'gone', agent: false, config: false }`): string {
  const file = join(directory, 'inventory.ts')
  writeFileSync(
    file,
    `export default {\n  cluster: 'prod',\n  version: '${usualRelease}',\n  nodes: ${nodes},\n  ssh: ${ssh},\n}\n`,
  )
  return file
}

const two = `{ a: { address: '10.0.0.1' }, b: { address: '10.0.0.2', client: { port: 12379 } } }`

test('prints common values once, then those of each node, all with their origin', async () => {
  expect(await inventory({ inventory: written(two) })).toBe(0)
  const sections = output.stdout.split('\n\n')
  expect(sections.map((section) => section.split('\n')[0])).toEqual([
    `prod on etcd ${usualRelease}, 2 members: ${join(directory, 'inventory.ts')}`,
    'the cluster',
    'every node',
    'a',
    'b',
  ])
  const [, cluster, every, a, b] = sections
  expect(cluster).toMatch(/^cluster +prod +inventory\.ts:2$/m)
  expect(every).toMatch(/^ssh\.user +deploy +inventory\.ts:5$/m)
  expect(every).toMatch(/^peer\.port +2380 +default$/m)
  expect(every).not.toMatch(/^client\.port/m)
  expect(a).toMatch(/^client\.port +2379 +default$/m)
  expect(b).toMatch(/^client\.port +12379 +inventory\.ts:4$/m)
  expect(b).toMatch(/^peer\.address +10\.0\.0\.2 +inventory\.ts:4, nodes\.b\.address$/m)
  expect(output.stderr).toMatch(/^! 2 members survive/)
})

test('marks values that the OpenSSH configuration may override', async () => {
  vi.stubEnv('SSH_AUTH_SOCK', '/run/agent')
  writeFileSync(join(directory, 'config'), '')
  expect(await inventory({ inventory: written(two, `{ user: 'deploy', key: 'gone', config: './config' }`) })).toBe(0)
  const unless = `unless ${join(directory, 'config')} sets it`
  expect(output.stdout).toContain(`environment: SSH_AUTH_SOCK, ${unless}\n`)
  expect(output.stdout).toMatch(new RegExp(`^ssh\\.knownHosts .* default, ${unless}$`, 'm'))
})

test('--json prints one object that includes the warnings', async () => {
  expect(await inventory({ inventory: written(two), json: true })).toBe(0)
  expect(JSON.parse(output.stdout)).toMatchObject({
    v: 1,
    type: 'inventory',
    cluster: 'prod',
    file: join(directory, 'inventory.ts'),
    warnings: [expect.stringContaining('2 members')],
    values: expect.arrayContaining([
      {
        path: ['nodes', 'b', 'client', 'port'],
        value: 12379,
        from: { kind: 'inventory', at: 'nodes.b.client.port', line: 4 },
      },
    ]) as unknown,
  })
  expect(output.stderr).toBe('')
})

test('rejects an invalid inventory', async () => {
  expect(await inventory({ inventory: written(`{ a: { adress: '10.0.0.1' } }`) })).toBe(2)
  expect(output.stderr).toContain('inventory.ts:4: nodes.a.adress: unknown key; did you mean address?')
  expect(output.stdout).toBe('')
})
