import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import type { RunEvent } from '../../../../src/engine/events.ts'
import { meaningOf, spellingOf } from '../../../../src/features/state/inventory.ts'
import { around } from '../../../../src/features/state/run/around.ts'
import { confirmUndoing } from '../../../../src/features/state/run/other-inventory.ts'
import { createAsk } from '../../../../src/ui/ask.ts'
import { Controller, hostNames, inventory, twoControllers, value } from './controllers.ts'

const withLevel = (level: string) => ({ ...inventory, value: { ...value, settings: { 'log-level': level } } })

test('the --yes of another command than up does not undo an inventory with one that is only old', async () => {
  const { cluster, local } = new Controller(new Map())
  const { signal } = new AbortController()
  const ask = createAsk({ given: new Set(['--yes']), signal, aside: (work) => work(), isUnattended: true })
  const undo = (own: typeof inventory, isMeant: boolean): Promise<void> =>
    confirmUndoing({ cluster, ask, emit: () => {} }, local, withLevel('warn'), own, isMeant)
  // A CI job in a new directory.
  await undo(inventory, false)
  await local.update({ agreed: { meaning: meaningOf(inventory), spelling: spellingOf(inventory) } })
  await expect(undo(inventory, false)).rejects.toMatchObject({
    code: 'inventory-outdated',
    next: [expect.stringContaining('to keep their changes'), expect.stringContaining('etcd-deploy up --yes')],
  })
  await undo(inventory, true)
  await undo(withLevel('debug'), false)
})

test('a plan that is refused still shows the inventory of the other administrator', async () => {
  const { ana, ben } = await twoControllers()
  await ana.connect().store(hostNames, withLevel('warn'))
  await ben.fetch()
  const { cluster, state } = ben
  writeFileSync(cluster.file, JSON.stringify(value))
  const events: RunEvent[] = []
  const { signal } = new AbortController()
  const session = { cluster, state, connections: new Map(), signal, emit: (event: RunEvent) => events.push(event) }
  const refused = around(session as never, { command: 'plan', options: {} }, () => Promise.reject(new Error('refused')))
  await expect(refused).rejects.toThrow('refused')
  expect(events).toMatchObject([{ diff: expect.stringContaining('log-level') }, { code: 'inventory-outdated' }])
})
