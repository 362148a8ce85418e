import { expect } from 'vitest'

import type { Controller } from '../controller.ts'
import { expectServing } from '../expect-serving.ts'
import { authOf } from '../inventory.ts'

export async function isolatePeers(controller: Controller): Promise<void> {
  await controller.run('tls isolate-peers', ['--yes', ...controller.downtime])
}

export async function switchAuthentication(controller: Controller): Promise<void> {
  const wasOn = controller.cell.auth === 'users'
  if (wasOn) await disable(controller)
  controller.edit({ auth: authOf(controller.cell) })
  await controller.run('auth enable', ['--yes', ...controller.downtime])
  expect(await controller.run('auth list')).toMatch(/authentication is on[^]*app +read and write the prefix \/app\//)
  await controller.run('auth rotate-key', ['--yes', ...controller.downtime])
  await expectServing(controller, true)
  await controller.run('status')
  if (!wasOn) await disable(controller)
}

async function disable(controller: Controller): Promise<void> {
  await controller.run('auth disable', ['--yes'])
  await expectServing(controller, false)
}
