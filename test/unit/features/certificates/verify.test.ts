import { expect, test, vi } from 'vitest'

import { provePeers } from '#features/certificates/verify-peers.ts'
import { proveServed } from '#features/certificates/verify-served.ts'
import { proveCertificates } from '#features/certificates/verify.ts'
import type { PkiStore } from '#pki/store.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { sampleSession } from '../../session/sample-session.ts'

vi.mock('#features/certificates/verify-served.ts')
vi.mock('#features/certificates/verify-peers.ts')
vi.mock('#session/stages/run-stages.ts')

test('a member that still serves its previous certificate at a pause is restarted as part of the paused operation', async () => {
  const stale = [{ host: 'node1', use: 'server', serial: 'A1', desired: 'B2' } as const]
  vi.mocked(proveServed).mockResolvedValueOnce({ stale, notSeen: [] }).mockResolvedValue({ stale: [], notSeen: [] })
  vi.mocked(provePeers).mockResolvedValue({ proved: 6, failed: [], notSeen: [] })
  const session = { emit: () => {}, ask: { confirm: () => Promise.resolve(true) }, connections: new Map() }
  await proveCertificates(sampleSession(session), {}, {} as PkiStore, { operation: 'rotate-certs --ca' })
  const [[restarting, , , running] = []] = vi.mocked(runStages).mock.calls
  expect(restarting?.on).toEqual(new Set(['node1']))
  expect(running).toEqual({ scope: presentFiles, locksAtOnce: true, operation: 'rotate-certs --ca' })
})
