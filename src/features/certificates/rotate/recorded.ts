import type { RecordedOperation } from '#session/operation/recorded.ts'
import { rotating } from './change.ts'

export const recordedRotation = {
  stages: async ({ args: { from, direction } }) => {
    if (typeof from !== 'number') return undefined
    const { rotateCa, abortCa } = await import('../../../../playbooks/rotate-ca.ts')
    const playbook = direction === 'back' ? abortCa({ handedOut: true }) : rotateCa
    // The caller only shows the stages, and must not create a new CA.
    return { stages: playbook.stages, running: rotating({ from, to: { from: 'imported' } }) }
  },
} satisfies RecordedOperation
