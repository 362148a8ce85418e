import { assert, property, array, constantFrom, integer, option, record, subarray } from 'fast-check'
import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { digestOf } from '#features/state/files.ts'
import type { OpenedState } from '#features/state/format/stored.ts'
import { isOrDescendsFrom } from '#features/state/history.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import { testSeed } from '../../../instruments/seeded.ts'
import {
  Controller,
  Crash,
  hostNames,
  quickVault,
  twoControllers,
  type Disks,
} from '../../../unit/features/state/controllers.ts'

const step = record({
  controller: constantFrom(0, 1),
  does: constantFrom('issue', 'revoke', 'spread', 'be deleted'),
  hosts: subarray(hostNames, { minLength: 1 }),
  crashAfter: option(integer({ min: 0, max: 2 }), { nil: undefined, freq: 2 }),
})

test('whichever hosts are away and wherever controllers crash, no host is rolled back, and nothing that was stored is lost', async () => {
  const seen = { forks: 0, crashes: 0 }
  const holds = property(array(step, { minLength: 4, maxLength: 8 }), async (steps) => {
    const { ana, ben, disks } = await twoControllers()
    const controllers = [ana, ben]
    const stored = { issued: [] as string[], revoked: [] as string[] }
    for (const [index, { controller: which, does, hosts, crashAfter }] of steps.entries()) {
      const controller = controllers[which] as Controller
      const before = await statesOn(disks)
      try {
        if (does === 'be deleted') controllers[which] = new Controller(disks)
        else if (does === 'spread') {
          const replica = controller.connect({ hosts, crashAfter })
          await replica.fetch()
          await replica.spread(hosts)
        } else {
          let serial = ''
          const work = async (): Promise<void> => {
            serial = await controller.issue(`client${index}`)
            if (does === 'revoke') await controller.revoke(serial)
          }
          await controller.change(work, { hosts, crashAfter })
          stored[does === 'issue' ? 'issued' : 'revoked'].push(serial)
        }
      } catch (error) {
        if (error instanceof Crash) seen.crashes++
        else if (isFork(error)) seen.forks++
        else throw error
      }
      for (const [host, now] of await statesOn(disks)) {
        const old = before.get(host) as OpenedState
        expect(isOrDescendsFrom(now, old.id), `${host} keeps its state, or gets a successor`).toBe(true)
        if (now.id !== old.id) expect(now.serial).toBeGreaterThan(old.serial)
        if (now.parent !== null) expect(now.history.map(({ id }) => id)).toContain(now.parent)
      }
    }
    for (const controller of controllers) await settle(controller)
    const last = new Controller(disks)
    await last.fetch()
    const store = await last.store()
    for (const serial of [...stored.issued, ...stored.revoked]) expect(store.knows(serial)).toBe(true)
    for (const leaf of store.issued) expect(store.load(leaf).certificate.serial).toBe(leaf.serial)
    expect(readCrl(store.crl()).revoked.map(({ serial }) => serial)).toEqual(expect.arrayContaining(stored.revoked))
    expect(new Set([...disks.values()].map(digestOf)).size).toBe(1)
  })
  await assert(holds, { seed: testSeed(), numRuns: 25, endOnFailure: true })
  expect(Math.min(seen.forks, seen.crashes), 'the steps have led to forks and to crashes').toBeGreaterThan(0)
})

/** What an administrator does when all hosts are back. */
async function settle(controller: Controller): Promise<void> {
  try {
    const replica = controller.connect()
    await replica.fetch()
    await replica.spread(hostNames)
  } catch (error) {
    if (!isFork(error)) throw error
    expect(await controller.resolve(error.next.at(-1)?.split(' ').at(-1) ?? '')).toBe(true)
  }
}

function isFork(error: unknown): error is DeployError {
  return error instanceof DeployError && error.code === 'state-fork'
}

const opened = new WeakMap<Buffer, OpenedState>()

async function statesOn(disks: Disks): Promise<Map<string, OpenedState>> {
  for (const sealed of disks.values())
    if (!opened.has(sealed)) opened.set(sealed, (await quickVault().open(sealed)) as OpenedState)
  return new Map([...disks].map(([host, sealed]) => [host, opened.get(sealed) as OpenedState]))
}
