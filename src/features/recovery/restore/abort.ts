import type { ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { returnToInventory } from '#editing/remove-nodes.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { abortOperation } from '#session/operation/abort.ts'
import { finishLine, type RecordedOperation } from '#session/operation/recorded.ts'
import type { Session } from '#session/session.ts'
import { runs } from '#steps/stop.ts'
import { removeUploadsUnderLock } from '../on-hosts/upload.ts'
import { restorationOf } from './recorded.ts'
import { restoreEvidence, restoreState, type OldData } from './state.ts'

/** `--abort`: returns to the old cluster. */
export function abortRestore(session: Session, name: string): Promise<ExitCode> {
  // A record that only the hosts have needs no check, because with such a record the inventory is not edited.
  return abortOperation(
    session,
    { name, confirmClaim: () => ({}) },
    {
      replaced: (record) => restorationOf(record).replaced,
      undo: async (record, observed) => {
        const { gone, edit } = restorationOf(record)
        await removeUploadsUnderLock(session)
        await returnToInventory(session, gone, edit)
        warnOfStopped(session, observed)
      },
    },
  )
}

function warnOfStopped({ emit }: Session, observed: ObservedState): void {
  const stopped = reachedHosts(observed)
    .filter(([, hostState]) => !runs(hostState) || !hostState.unit.enabled)
    .map(([host]) => host)
  if (stopped.length === 0) return
  const task = `start the members and their backups again, with the old data: ${suggest`up`}`
  emit({
    type: 'warning',
    host: stopped.join(', '),
    message: 'the member is stopped, or would not start at boot',
    next: [task],
    task,
  })
}

/** Tells `--abort` and other commands how far an unfinished restore has come. */
export const recordedRestoration = {
  // Only the command itself has the data that its stages need.
  stages: () => Promise.resolve(undefined),
  progress(cluster, record, observed) {
    const recorded = restorationOf(record)
    // `pki/` is not needed: it records the end of the old cluster only when no host has the old data in place.
    const evidence = restoreEvidence(cluster, recorded, observed, recorded.clusterId)
    const hosts = (state: OldData): string =>
      recorded.survivors.filter((name) => evidence.oldData.get(name) === state).join(', ')
    const { abort } = restoreState(recorded, evidence)
    if (abort === 'too late')
      return { kind: 'changed', why: 'the data of the old cluster is no longer in place', next: [finishLine(record)] }
    if (abort === 'unknown')
      return {
        kind: 'unknown',
        why: `${hosts('unknown')} could not be read, and no other host has the data of the old cluster`,
        next: ['run the same command again when one of these hosts is reachable', `or ${finishLine(record)}`],
      }
    if (hosts('given up') !== '')
      return {
        kind: 'nothing',
        doubt: `the data of ${hosts('given up')} is renamed already; ${suggest`status`} names the repair`,
      }
    return {
      kind: 'nothing',
      doubt: hosts('unknown') === '' ? 'no data was replaced' : `${hosts('unknown')} could not be read`,
    }
  },
} satisfies RecordedOperation
