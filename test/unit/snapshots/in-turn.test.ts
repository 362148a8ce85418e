import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { saveInTurn } from '#snapshots/in-turn.ts'

function saving(failing: readonly string[], isOfSource?: () => boolean, signal = new AbortController().signal) {
  const events: unknown[] = []
  const save = (host: string): Promise<string> =>
    failing.includes(host)
      ? Promise.reject(new DeployError({ host, message: 'no space', answered: '0 MiB free\n' }))
      : Promise.resolve(host)
  const context = { emit: (event: unknown) => void events.push(event), signal }
  return { events, saved: saveInTurn(context, ['node2', 'node1'], save, isOfSource) }
}

test('a failing member is reported, and the next one gives the snapshot', async () => {
  const { events, saved } = saving(['node2'])
  expect(await saved).toBe('node1')
  expect(events).toMatchObject([{ host: 'node2', message: 'no space (0 MiB free); trying another member' }])
})

test('the failure of the last member is the error', async () => {
  await expect(saving(['node1', 'node2']).saved).rejects.toMatchObject({ host: 'node1' })
})

test('no other member is tried after an interruption, or if the cause is elsewhere', async () => {
  await expect(saving(['node2'], () => false).saved).rejects.toMatchObject({ host: 'node2' })
  await expect(saving(['node2'], undefined, AbortSignal.abort()).saved).rejects.toMatchObject({ host: 'node2' })
})
