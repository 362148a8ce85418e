import { expect, test } from 'vitest'

import type { DeployError } from '#base/errors.ts'
import { findSource } from '#features/recovery/on-hosts/find-source.ts'
import type { Session } from '#session/session.ts'
import { cluster } from '../../../observe/samples.ts'

test.each([
  [3, true],
  [1, false],
])('if the chosen data is lost on one of %i hosts, --gone is named: %s', async (count, isNamed) => {
  const host = { run: () => Promise.resolve({ blocks: [{ code: 0, stdout: '' }], stderr: '' }) }
  const session = {
    cluster: { ...cluster(), nodes: cluster().nodes.slice(0, count) },
    connections: new Map([['node1', { kind: 'connected', host }]]),
  } as unknown as Session
  const file = { host: 'node1', path: '/var/lib/etcd/member/snap/db', sizeBytes: 1 }
  const error = await findSource(session, file, { gone: [], survivors: [], members: '' }).catch(
    (thrown: unknown) => thrown,
  )
  expect((error as DeployError).next.join().includes('add node1 to --gone')).toBe(isNamed)
})
