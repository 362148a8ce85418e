// Needs Linux: other systems have no further loopback addresses, such as 127.0.0.2.
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, expect, test, vi } from 'vitest'

import { down } from '#features/cluster/down/command.ts'
import { withSession } from '#session/session.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { hostKey, sshServer } from '../../unit/host/ssh-server.ts'

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

test.each(['changed', 'revoked'])('a %s host key stops only changes that need the host', async (fate) => {
  const folder = mkdtempSync(join(tmpdir(), 'wrong-host-key-'))
  vi.stubEnv('XDG_STATE_HOME', folder)
  vi.stubEnv('SSH_PASSWORD', 'sesame')
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  const nodeAt = async (address: string) => ({
    address,
    ssh: { port: (await sshServer({ key: hostKey(), address })).target.port },
  })
  const [inventory, knownHosts] = [join(folder, 'inventory.json'), join(folder, 'known_hosts')]
  const nodes = { node1: await nodeAt('127.0.0.1'), node2: await nodeAt('127.0.0.2') }
  const ssh = { user: 'root', key: [], agent: false, config: false, password: { env: 'SSH_PASSWORD' }, knownHosts }
  const binaries = { installed: '/usr/bin' }
  writeFileSync(inventory, JSON.stringify({ cluster: 'prod', version: usualRelease, nodes, ssh, binaries }))
  const exitCodeOf = (command: string, options = {}): Promise<number> =>
    withSession({ command }, { inventory, acceptNewHostKeys: true, json: true, ...options }, async () => 0)
  expect(await exitCodeOf('space --reclaim')).toBe(0)

  const [first = '', second = ''] = readFileSync(knownHosts, 'utf8').trim().split('\n').toSorted()
  const wrong = fate === 'revoked' ? `@revoked ${second}` : first.replace(/^\S+/, second.split(' ')[0] ?? '')
  writeFileSync(knownHosts, `${first}\n${wrong}\n`)
  for (const command of ['space --reclaim', 'down', 'stop']) expect(await exitCodeOf(command), command).toBe(3)
  for (const command of ['start', 'maintain', 'member remove', 'member replace', 'change-ip'])
    expect(await exitCodeOf(command), command).toBe(0)
  for (const command of ['keys restore', 'auth disable', 'state passphrase', 'state resolve'])
    expect(await exitCodeOf(command), command).toBe(0)
  expect(await exitCodeOf('up', { on: 'node1' })).toBe(0)

  // A reachable host in --without is the first thing that down itself refuses, with exit code 2.
  const downWithout = (without: string): Promise<number> => down({ inventory, json: true, without })
  expect([await downWithout('node1'), await downWithout('node1, node2')]).toEqual([3, 2])
  expect(write).toHaveBeenCalledWith(expect.stringContaining('--without node1: this host is reachable'))
})
