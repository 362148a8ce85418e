import type { RecordedOperation } from '#session/operation/recorded.ts'

export const recordedRolling = {
  stages: () =>
    Promise.resolve({ stages: [{ name: 'the hosts take their turns', steps: [], reached: () => false }], running: {} }),
} satisfies RecordedOperation
