import { homedir } from 'node:os'

import { expect, test } from 'vitest'

import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest, suggestionsIn } from '#base/suggest.ts'
import { program } from '#cli/program.ts'
import { declaredCommands } from '#engine/command-traits.ts'
import { meaningDigest } from '#features/state/inventory.ts'
import { around } from '#features/state/run/around.ts'
import { Keeper } from '#features/state/run/keeper.ts'
import { compareWithSharedState } from '#features/state/standing/working-cluster.ts'
import { beginOperation } from '#session/operation/record.ts'
import { value } from './controllers.ts'
import { dialog, json, team } from './team.ts'

program('0.0.0', () => {})

/** The values that each kind of command uses, in the order of `situations`. `both`: the applied ones with local edits. */
const valuesUsed = {
  reads: ['yours', 'applied', 'applied', 'both', 'yours'],
  repairs: ['yours', 'applied', 'applied', 'both', 'yours'],
  renews: ['yours', 'applied', 'applied', 'both', 'yours'],
  changes: ['yours', 'update first', 'yours', 'yours', 'yours'],
  resumes: ['yours', 'applied', 'applied', 'both', 'yours'],
  applies: ['yours', 'yours', 'yours', 'yours', 'yours'],
}
const applies = ['up', 'plan', 'state passphrase', 'state resolve']

const newer = { ...value, version: '3.7.5' }
const edit = { tls: { leafDays: 100 } }
const history = [json(value), json(newer)]
const situations: Record<string, [own: object, hadFirst: boolean]> = {
  current: [{ ...newer, ...edit }, true],
  old: [value, true],
  earlier: [value, false],
  'old and edited': [{ ...value, ...edit }, true],
  unknown: [{ ...value, ...edit }, false],
}

test.each(Object.keys(situations).map((name, column) => ({ name, column })))(
  'every command follows the rules of the manual if the inventory is $name',
  async ({ name, column }) => {
    const [own, hadFirst] = situations[name]!
    const { ben, written } = await team(history, json(own), hadFirst)
    const expectRow = async (command: string, row: keyof typeof valuesUsed): Promise<void> => {
      const cell = valuesUsed[row][column]
      const standing = await compareWithSharedState(written, command)
      const { cluster } = standing
      const applying = (...flags: string[]): Promise<string> =>
        new Keeper(
          { ...dialog(...flags), cluster } as never,
          command,
          { local: ben.local, shelves: {} } as never,
          standing,
        )
          .beforeApplying('certificates')
          .then(
            () => 'runs',
            ({ code }: DeployError) => code,
          )
      const isAsked = cell === 'update first' || (cell === 'yours' && name !== 'current')
      expect([cluster.version, cluster.tls.leafDays, await applying(), await applying('--yes')], command).toEqual([
        cell === 'yours' ? written.version : newer.version,
        cell === 'yours' || cell === 'both' ? written.tls.leafDays : 3650,
        isAsked ? 'inventory-outdated' : 'runs',
        cell === 'update first' ? 'inventory-outdated' : 'runs',
      ])
    }
    expect(declaredCommands().size).toBeGreaterThan(50)
    for (const [command, { kind }] of declaredCommands())
      await expectRow(command, applies.includes(command) ? 'applies' : kind)
    await ben.state.record.write(beginOperation({ name: 'upgrade', args: {}, finish: suggest`upgrade` }))
    await expectRow('upgrade', 'resumes')
    await expectRow('member add', 'changes')
  },
)

test('the note of an earlier release still tells an edited file from an old one', async () => {
  const { ben, written } = await team(history, json(value), false)
  const differenceAfter = async (had: typeof value): Promise<string | undefined> => {
    await ben.local.update({ agreed: { meaning: meaningDigest({ main: '', sources: {}, value: had }), spelling: '' } })
    return (await compareWithSharedState(written, 'status')).outdated?.difference
  }
  expect([await differenceAfter(newer), await differenceAfter(value)]).toEqual([undefined, 'old'])
})

test('a plan that is refused shows the applied inventory, and gives no advice from the old one', async () => {
  const { ben, written } = await team(history, json(value))
  const session = { ...dialog(), cluster: written, state: ben.state, connections: new Map(), changed: new Set() }
  const error = refusedError({ code: 'version-differs', message: '', next: suggest`upgrade 3.6.18` })
  await expect(around(session as never, { command: 'plan', options: {} }, () => Promise.reject(error))).rejects.toBe(
    error,
  )
  expect(suggestionsIn(error.next.join('\n')).map(({ args }) => args)).toEqual([
    ['state', 'fetch', '--update-inventory'],
  ])
  expect(session.events).toMatchObject([{ diff: expect.stringContaining('3.7.5') }, { code: 'inventory-outdated' }])
})

test('logins and sources of secrets stay those of this controller', async () => {
  const of = (user: string) => ({
    ...value,
    ssh: { user },
    auth: { users: { db: { roles: [], password: { env: user } } } },
    tls: { clients: { db: { cn: false, deliver: { to: [{ host: 'db1', key: `/${user}` }], directory: '/etc/db' } } } },
  })
  const node4 = { address: '192.0.2.4', ssh: { port: 2222, key: '/ana', config: '/ana-config' } }
  const { written } = await team(
    [json(of('ana')), json({ ...of('ana'), nodes: { ...value.nodes, node4 } })],
    json(of('ben')),
  )
  const { cluster, outdated } = await compareWithSharedState(written, 'maintain')
  expect([outdated?.difference, cluster.nodes[3]?.ssh]).toMatchObject(['old', { user: 'ben', port: 2222 }])
  expect(JSON.stringify(cluster).replaceAll(homedir(), '~')).not.toMatch(/\bana\b/)
})

test('a change from the repository that its author has reverted is no local edit', async () => {
  const { written } = await team([...history, json(value)], json(newer))
  expect((await compareWithSharedState(written, 'up')).outdated?.difference).toBe('earlier')
})

test('a new node gets the login that all other nodes have', async () => {
  const nodes = Object.fromEntries(
    Object.entries(value.nodes).map(([name, node]) => [name, { ...node, ssh: { user: 'ben' } }]),
  )
  const added = { ...value, nodes: { ...value.nodes, node4: { address: '192.0.2.4' } } }
  const { written } = await team([json(value), json(added)], json({ ...value, nodes }))
  expect((await compareWithSharedState(written, 'maintain')).cluster.nodes[3]?.ssh.user).toBe('ben')
})
