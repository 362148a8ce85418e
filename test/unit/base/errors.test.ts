import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'

/** As etcdctl 3.6.18 and 3.7.5 print it. */
const warningAbout = (variable: string): string =>
  `{"level":"warn","ts":"2026-12-27T19:59:48.183891Z","caller":"flags/flag.go:94","msg":"unrecognized environment variable","environment-variable":"${variable}"}`
const shown = (answered: string): string | undefined => new DeployError({ message: 'it failed', answered }).answered

test('an answer leaves out the warnings of etcdctl about the variable that our scripts set', () => {
  const warning = warningAbout('ETCDCTL_API=3')
  expect(shown(`${warning}\nError: unhealthy cluster\n${warning}\nError: context deadline exceeded`)).toBe(
    'Error: unhealthy cluster\nError: context deadline exceeded',
  )
  expect(shown(`${warning}\n`)).toBeUndefined()
})

test('an answer keeps the warning about any other variable', () => {
  const answered = `${warningAbout('ETCDCTL_CA_FILE=/etc/ca.crt')}\nError: context deadline exceeded`
  expect(shown(answered)).toBe(answered)
})
