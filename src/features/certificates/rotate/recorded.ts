import type { RecordedOperation } from '#session/operation/recorded.ts'
import { rotationArgs } from './arguments.ts'
import { rotating } from './change.ts'
import { canGoBack } from './way-back.ts'

export const recordedRotation = {
  stages: async (record) => {
    const { from, direction } = rotationArgs(record)
    if (from === undefined) return undefined
    const { rotateCa, abortCa } = await import('../../../../playbooks/rotate-ca.ts')
    const playbook = direction === 'back' ? abortCa({ handedOut: true }) : rotateCa
    // Say `imported` for any rotation: the caller only shows the stages, and must not create a new CA.
    return { stages: playbook.stages, running: rotating({ from, to: { from: 'imported' } }) }
  },
  isPastReturn: async (state, record) => {
    // The caller reports a `pki/` that cannot be read.
    const store = await state.openPki().catch(() => undefined)
    return store !== undefined && !canGoBack(store, record)
  },
} satisfies RecordedOperation
