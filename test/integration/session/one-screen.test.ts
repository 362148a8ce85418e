import { randomUUID } from 'node:crypto'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { noColors } from '#ui/colors.ts'
import { plainRenderer } from '#ui/plain.ts'
import { labHost, labReset } from '../../lab/lab.ts'
import { eventsOf, eventText, expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

test(
  'with backups, journal and shared state, the log of an operation fits on one screen',
  { timeout: 600_000 },
  async () => {
    await labReset(['node1', 'node2', 'node3', 'node4'])
    const site = await newSite({
      nodes: ['node1', 'node2', 'node3'],
      backup: { every: '6h', journal: '1h' },
      state: { passphrase: { env: 'STATE_PASSPHRASE' } },
    })
    onTestFinished(() => site.remove())
    site.env['STATE_PASSPHRASE'] = randomUUID()
    const snapshot = join(site.folder, 'saved.db')
    await expectOneScreen(site, 'up')
    await expectDone(site.run(['snapshot save', snapshot]))
    await expectOneScreen(site, 'snapshot restore', snapshot, '--replace')
    site.edit({ nodes: { ...site.inventory.nodes, node4: { address: labHost('node4').address } } })
    await expectOneScreen(site, 'member add', 'node4')
  },
)

/** Renders the events without warnings and with a stopped clock, as a busy machine adds warnings and progress. */
async function expectOneScreen(site: Site, ...command: string[]): Promise<void> {
  const run = await site.run([...command, '--yes'], { timeoutMs: 300_000 })
  expect(run.code, eventText(run)).toBe(0)
  let log = ''
  const renderer = plainRenderer((text) => (log += text), { colors: noColors, verbose: false, now: () => 0 })
  for (const event of run.events) if (event.type !== 'warning') renderer.emit(event)
  await renderer.close()
  expect(log.trimEnd().split('\n').length, log).toBeLessThanOrEqual(24)
  for (const { stage } of eventsOf(run, 'stage-begin')) expect(log).toContain(stage)
}
