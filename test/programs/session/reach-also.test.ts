// Needs Linux: other systems have no further loopback addresses, such as 127.0.0.2.
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, expect, test, vi } from 'vitest'

import { withSession, type EventSessionOptions, type Session } from '#session/session.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { hostKey, nobodyThere, sshServer } from '../../unit/host/ssh-server.ts'

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

test('a command can connect to other addresses than those in the inventory, also for nodes that are no longer in it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'reach-also-'))
  vi.stubEnv('XDG_STATE_HOME', folder)
  vi.stubEnv('SSH_PASSWORD', 'sesame')
  vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  const node1 = await sshServer({ key: hostKey() })
  const gone = await nobodyThere('127.0.0.2')
  const moved = await sshServer({ key: hostKey(), address: '127.0.0.9' })
  const inventory = {
    cluster: 'prod',
    version: usualRelease,
    nodes: {
      node1: { address: '127.0.0.1', ssh: { port: node1.target.port } },
      node2: { address: '127.0.0.2', ssh: { port: gone.port } },
    },
    ssh: {
      user: 'root',
      key: [],
      agent: false,
      config: false,
      password: { env: 'SSH_PASSWORD' },
      knownHosts: join(folder, 'known_hosts'),
    },
    binaries: { installed: '/usr/bin' },
  }
  const file = join(folder, 'inventory.ts')
  writeFileSync(file, `export default ${JSON.stringify(inventory)}\n`)

  const found = async (reachAlso?: EventSessionOptions['reachAlso']): Promise<Record<string, string>> => {
    let targets: Record<string, string> = {}
    const work = async ({ connections }: Session): Promise<0> => {
      targets = Object.fromEntries(
        [...connections].map(([name, each]) => [name, each.kind === 'connected' ? each.host.target : 'unreachable']),
      )
      return 0
    }
    const about = { command: 'restart', ...(reachAlso && { reachAlso }) }
    expect(await withSession(about, { inventory: file, acceptNewHostKeys: true, json: true }, work)).toBe(0)
    return targets
  }
  const first = `root@127.0.0.1:${node1.target.port}`
  expect(await found()).toEqual({ node1: first, node2: 'unreachable' })
  const reachAlso: EventSessionOptions['reachAlso'] = async ({ cluster: { nodes } }) =>
    new Map(
      nodes
        .filter(({ name }) => name === 'node2')
        .map(({ name, ssh }) => [name, [{ ...ssh, host: '127.0.0.9', port: moved.target.port }, ssh]]),
    )
  expect(await found(reachAlso)).toEqual({ node1: first, node2: `root@127.0.0.9:${moved.target.port}` })
  const removed: EventSessionOptions['reachAlso'] = async ({
    cluster: {
      nodes: [{ ssh } = expect.fail()],
    },
  }) => new Map([['node3', [{ ...ssh, host: '127.0.0.9', port: moved.target.port }]]])
  expect(await found(removed)).toEqual({
    node1: first,
    node2: 'unreachable',
    node3: `root@127.0.0.9:${moved.target.port}`,
  })
})
