import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test, vi } from 'vitest'

import { inspect } from '#features/adoption/inspect.ts'

test.each([
  [['127.0.0.1:2222'], undefined],
  [['127.0.0.1'], 'm3=127.0.0.1:2222'],
  [['127.0.0.1'], 'm3=[::1]:2222'],
])('an address with a port is refused before any login: %s, --nodes %s', async (addresses, nodes) => {
  const printed = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => printed.mockRestore())
  const out = join(tmpdir(), 'never-written.ts')
  expect(await inspect(addresses, { out, ...(nodes && { nodes }) })).toBe(2)
  expect(printed.mock.calls.join('')).toMatch(/2222 is not an address[^]*--ssh-port 2222/)
})
