import { expect, onTestFinished, test, vi } from 'vitest'

import { hostValueSchemas } from '#observe/parse/values.ts'
import { beginOperation } from '#session/operation/record.ts'

test.each([
  ['ana', 'ana'],
  ['renovate[bot]', 'renovate_bot_'],
])('an operation of %s names its administrator in a form that other controllers accept', (actor, name) => {
  vi.stubEnv('GITHUB_ACTOR', actor)
  onTestFinished(() => void vi.unstubAllEnvs())
  const { controller } = beginOperation({ name: 'upgrade', args: {}, finish: 'etcd-deploy upgrade' })
  expect(hostValueSchemas.controller.parse(controller).split('@')[0]).toBe(name)
})
