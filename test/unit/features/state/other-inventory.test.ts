import { expect, test } from 'vitest'
import { meaningOf, spellingOf } from '../../../../src/features/state/inventory.ts'
import { confirmUndoing } from '../../../../src/features/state/run/other-inventory.ts'
import { createAsk } from '../../../../src/ui/ask.ts'
import { Controller, inventory, value } from './controllers.ts'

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
