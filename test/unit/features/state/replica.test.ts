import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { refusalOn } from '#engine/problem.ts'
import { headsOf, longestHistory, successorOf, type Lineage } from '#features/state/history.ts'
import type { CheckFit } from '#features/state/sync/fit.ts'
import { Controller, Crash, hostNames, inventory, quickVault, twoControllers } from './controllers.ts'

const record = { name: 'upgrade', args: {}, finish: 'etcd-deploy upgrade', since: '', controller: '', told: [] }

describe('fetching', () => {
  test('takes pki/ with all further files and the operation record, and later their removal', async () => {
    const { ana, ben } = await twoControllers()
    const further = (controller: Controller): string => join(controller.cluster.pki.dir, 'prod/requests/node1.csr')
    await ana.change(async () => {
      mkdirSync(join(further(ana), '..'), 0o700)
      writeFileSync(further(ana), 'request', { mode: 0o600 })
      await ana.state.record.write(record)
    })
    await ben.fetch()
    expect([readFileSync(further(ben), 'utf8'), await ben.state.record.read()]).toEqual(['request', record])
    await ben.change(async () => {
      rmSync(further(ben))
      await ben.state.record.remove()
    })
    expect(await ana.fetch()).toMatchObject({ state: { serial: 3 }, aside: undefined })
    expect([existsSync(further(ana)), await ana.state.record.read()]).toEqual([false, undefined])
  })

  test('downloads nothing if the hosts have the same state or an older one', async () => {
    const { ana } = await twoControllers()
    await ana.change(() => ana.issue('app'), { hosts: ['node1'] })
    expect([await ana.fetch(), ana.downloads]).toEqual([undefined, 0])
  })

  test('makes a store that was opened before fail, instead of publishing a revision that is never read', async () => {
    const { ana, ben } = await twoControllers()
    const old = await ben.store()
    await ana.change(async () => {
      for (const revision of [5, 6]) await (await ana.store()).records.rememberEtcdRevision(revision)
    })
    await ben.fetch()
    await expect(old.records.rememberEtcdRevision(9)).rejects.toThrow('another run has changed')
  })

  test.for(['1/ca.key', '2', ''])('restores pki/prod/%s if it was lost, and never stores without it', async (lost) => {
    const { ana } = await twoControllers()
    const serial = await ana.issue('app')
    await ana.change(async () => {})
    rmSync(join(ana.cluster.pki.dir, 'prod', lost), { recursive: true })
    await expect(ana.connect().store(hostNames, inventory)).rejects.toMatchObject({ code: 'state-changed' })
    await ana.fetch([])
    await ana.revoke(serial)
    expect((await ana.store()).knows(serial)).toBe(true)
  })

  test('takes over a copy of pki/ from before the state was shared, whether it is older or newer', async () => {
    const { ana, disks } = await twoControllers()
    const copy = async (): Promise<Controller> => {
      const other = new Controller(disks)
      mkdirSync(other.cluster.pki.dir, 0o700)
      await cp(join(ana.cluster.pki.dir, 'prod'), join(other.cluster.pki.dir, 'prod'), {
        recursive: true,
        verbatimSymlinks: true,
      })
      return other
    }
    const [older, diverged] = [await copy(), await copy()]
    await diverged.issue('other')
    await ana.change(() => ana.issue('app'))
    const newer = await copy()
    await newer.issue('more')
    for (const each of [older, newer]) await each.fetch()
    expect([older, newer].map((each) => each.connect().hasUnstored())).toEqual([false, true])
    expect((await newer.store()).issued).toHaveLength(2)
    await expect(diverged.fetch()).rejects.toMatchObject({ code: 'state-fork' })
  })

  test('drops the certificates of a killed run, which no host has got, but never a revocation', async () => {
    const { ana, ben } = await twoControllers()
    await ana.local.update({ busy: 'run' })
    await ana.issue('unused')
    await ben.change(() => ben.issue('app'))
    expect((await ana.fetch())?.aside).toMatch(/replaced-/)
    await ana.local.update({ busy: 'run' })
    await ana.revoke('0A')
    await ben.change(() => ben.issue('app'))
    await expect(ana.fetch()).rejects.toMatchObject({ code: 'state-fork' })
  })
})

describe('a file that does not open', () => {
  test('is ignored if it is damaged, or the state of another cluster', async () => {
    const { ana, disks } = await twoControllers()
    const state = await ana.change(() => ana.issue('app'))
    disks.set('node1', state.sealed.subarray(0, -1))
    const other = { cluster: 'test', serial: 9, inventory: { ...inventory, value: { cluster: 'test' } } }
    disks.set('node2', (await ana.vault.seal({ ...state, ...other }, state.files, state.key)).sealed)
    expect(await ana.fetch()).toBeUndefined()
    expect(ana.warnings).toEqual([expect.stringMatching(/^node1: .*forged/), expect.stringMatching(/^node2: .*forged/)])
  })

  test('is ignored with another passphrase only if most hosts have a state that opens', async () => {
    const { ana, ben, disks } = await twoControllers()
    const old = disks.get('node3') as Buffer
    await ben.connect().store(['node1'], inventory, await quickVault('two').newKey())
    expect(await ana.fetch()).toBeUndefined()
    await ben.connect().spread(['node2'])
    await expect(ana.fetch()).rejects.toMatchObject({ code: 'passphrase-wrong' })
    ana.vault = quickVault('two')
    ana.warnings.length = 0
    expect([(await ana.fetch())?.state.serial, ana.warnings, disks.get('node3')]).toEqual([2, [], old])
  })

  test('is replaced by resolve, after the passphrase was lost', async () => {
    const { ana, ben } = await twoControllers()
    for (const each of [ana, ben]) each.vault = quickVault('two')
    await expect(ana.change(() => ana.issue('app'))).rejects.toMatchObject({ code: 'passphrase-wrong' })
    expect(await ana.resolve('local')).toBe(true)
    await ben.fetch()
    expect((await ben.store()).issued).toHaveLength(1)
  })
})

describe('storing', () => {
  test('needs one host that can write', async () => {
    const { ana } = await twoControllers()
    await expect(ana.change(() => ana.issue('app'), { full: hostNames })).rejects.toMatchObject({
      code: 'state-not-stored',
    })
    await ana.change(async () => {}, { full: ['node1', 'node2'] })
    expect(ana.warnings).toHaveLength(2)
  })

  test('does not fork with its own interrupted attempt on a host that is away', async () => {
    const { ana, ben } = await twoControllers()
    await expect(ana.change(() => ana.issue('one'), { crashAfter: 1 })).rejects.toThrow(Crash)
    await ana.change(() => ana.issue('two'), { hosts: ['node2', 'node3'] })
    await ben.fetch()
    expect((await ben.store()).issued).toHaveLength(2)
  })
})

test('a fork shows both histories, and resolve keeps the certificates and revocations of both', async () => {
  const { ana, ben } = await twoControllers()
  const serials: string[] = []
  const work = (each: Controller) => async (): Promise<void> => {
    serials.push(await each.issue('app'))
    await each.revoke(serials.at(-1) ?? '')
  }
  await ana.change(work(ana), { hosts: ['node1'] })
  const id = (await ben.change(work(ben), { hosts: ['node2', 'node3'] })).id.slice(0, 8)
  await expect(ana.fetch()).rejects.toMatchObject({
    answered: expect.stringMatching(
      `^in common: state 1.*\nlocal, on this controller, node1:\n- state 2.*\n${id}, on node2, node3:\n- state 2`,
    ),
    next: expect.arrayContaining([`etcd-deploy state resolve --keep ${id}`]),
  })
  await expect(ana.resolve('12345678')).rejects.toThrow('no such branch')
  expect([await ana.resolve(id), await ana.resolve(id)]).toEqual([true, false])
  await ben.fetch()
  const store = await ben.store()
  expect(serials.map((serial) => store.knows(serial) && store.isRevoked(serial))).toEqual([true, true])
})

test('resolve refuses the branch that does not fit the members, and names the one that does', async () => {
  const { ana, ben } = await twoControllers()
  await ana.change(() => ana.issue('one'), { hosts: ['node1'] })
  const nextCa = { from: 'new', key: 'ecdsa-p256', subject: {}, years: 10, notBefore: new Date() } as const
  const { id } = await ben.change(async () => (await ben.store()).beginCa(nextCa), { hosts: ['node2', 'node3'] })
  const checkFit: CheckFit = async (store) => (store?.next === undefined ? refusalOn('node2', { message: '' }) : [])
  await expect(ana.resolve('local', checkFit)).rejects.toMatchObject({
    code: 'pki-outdated',
    next: [expect.stringContaining(`--keep ${id.slice(0, 8)}`)],
  })
  expect(await ana.resolve(id.slice(0, 8), checkFit)).toBe(true)
})

test('a state that is older than the whole history counts as an ancestor', () => {
  const about = { by: '', at: '', command: '' }
  const first: Lineage = { ...about, id: 'first', identity: 'one', serial: 1, history: [] }
  const history = Array.from({ length: longestHistory }, (_, index) => ({
    ...about,
    id: String(index),
    serial: index + 2,
  }))
  const last = { ...about, id: 'last', identity: 'one', ...successorOf([first, ...history]) }
  expect([last.history.length, headsOf([first, last])]).toEqual([longestHistory, [last]])
})
