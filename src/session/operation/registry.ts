import type { OperationRecord } from '../../engine/operation.ts'
import type { Cluster } from '../../inventory/model.ts'
import type { ObservedState } from '../../observe/state.ts'
import { finishLine, type KnownOperation, type Progress, type RecordedOperation } from './recorded.ts'

/** All operations, by the name in their records. Each is loaded only if its record is found, which is rare. */
const operations = {
  adopt: async () => (await import('../../features/adoption/recorded.ts')).recordedAdoption,
  'change-ip': async () => (await import('../../features/addresses/recorded.ts')).recordedAddressChange,
  'exec --rolling': async () => (await import('../../features/exec/recorded.ts')).recordedRolling,
  'member add': async () => (await import('../../features/members/recorded.ts')).recordedAddition,
  'member remove': async () => (await import('../../features/members/recorded.ts')).recordedRemoval,
  'member replace': async () => (await import('../../features/members/recorded.ts')).recordedReplacement,
  recover: async () => (await import('../../features/backups/restore/recorded.ts')).recordedRestoration,
  'rotate-certs --ca': async () => (await import('../../features/certificates/rotate/recorded.ts')).recordedRotation,
  'snapshot restore --replace': async () =>
    (await import('../../features/backups/restore/recorded.ts')).recordedRestoration,
  'tls enable': async () => (await import('../../features/certificates/tls-enable/recorded.ts')).recordedTlsEnable,
  upgrade: async () => (await import('../../features/upgrade/recorded.ts')).recordedUpgrade,
}

/** The plain `snapshot restore` is not in the list, as other commands neither run its stages nor cancel it. */
export type OperationName = keyof typeof operations | 'snapshot restore'

const recorded: Partial<Record<string, () => Promise<RecordedOperation>>> = operations

/** Returns the stages of a recorded operation, or undefined if this version does not know the operation. */
export async function knownOperation(record: OperationRecord): Promise<KnownOperation | undefined> {
  return (await recorded[record.name]?.())?.stages(record)
}

export async function progressOf(cluster: Cluster, record: OperationRecord, seen: ObservedState): Promise<Progress> {
  const operation = await recorded[record.name]?.()
  if (operation?.progress !== undefined) return operation.progress(cluster, record, seen)
  return { kind: 'changed', why: `${record.name} cannot be cancelled`, next: [finishLine(record)] }
}

export async function differencesOf(cluster: Cluster, record: OperationRecord, seen: ObservedState): Promise<string[]> {
  return (await recorded[record.name]?.())?.differences?.(cluster, record, seen) ?? []
}
