import { expect, it, onTestFinished, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import { connect } from '#host/connect.ts'
import { silentHost } from '../../../unit/host/ssh-server.ts'

it('reports that OpenSSH is not installed', async () => {
  const { target: listening } = await silentHost()
  vi.stubEnv('PATH', '/nowhere')
  onTestFinished(() => void vi.unstubAllEnvs())
  const options = { signal: new AbortController().signal, timeoutMs: 100_000, revealSecret: async () => new Secret('') }
  expect(await connect({ ...listening, transport: 'openssh' }, 'node1', options)).toMatchObject({
    kind: 'unreachable',
    error: { host: 'node1', message: expect.stringContaining('not installed'), exitCode: 2 },
  })
})
