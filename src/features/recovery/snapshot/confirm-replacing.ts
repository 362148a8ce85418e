import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { quoteFileName } from '../../../base/quote.ts'
import { asWarnings } from '../../../engine/problem.ts'
import { refuse } from '../../../engine/refuse.ts'
import { DeployError, specificCode } from '../../../base/errors.ts'
import { servedRevision, snapshotStatus } from '../../../etcd/snapshot/snapshot-status.ts'
import { warnOfV2Keys, v2KeysOf, v2Sentence } from '../../../observe/v2-keys.ts'
import { checkDeletedData } from '../../../preflight/data/deleted.ts'
import { notConfirmed } from '../../../session/confirm.ts'
import { keyChanges, LiveSum } from '../restore/live-sum.ts'
import { namesOf } from '../restore/members.ts'
import type { Situation } from '../restore/situation.ts'
import type { Session } from '../../../session/session.ts'
import { takeSnapshot } from '../../../session/snapshot/take.ts'
import { lossText, type Loss } from './loss.ts'
import type { Source } from './source.ts'
import { highestRevision } from '../../../observe/highest-revision.ts'

/** Prints what the restore will lose, and asks. A snapshot of the present data shows the keys that change, and can undo the restore. */
export async function confirmReplacing(now: Situation, source: Source, options: { snapshot?: boolean }): Promise<void> {
  const { session, observed, gone } = now
  const { cluster, ask, emit } = session
  const revision = highestRevision(observed)
  const saved = options.snapshot === false || revision === 0 ? undefined : await savePresent(session)
  try {
    // Data that was deleted under a running member cannot be renamed, so only the snapshot keeps it.
    const deleted = checkDeletedData(cluster, observed)
    if (saved === undefined) refuse(session, deleted)
    else
      for (const { error } of asWarnings(deleted))
        emit({ type: 'warning', code: specificCode(error), host: error.host, message: error.message })
    const loss = lossText({
      restored: {
        kind: source.kind,
        time: source.time,
        revision: source.snapshot.revision,
        keys: source.snapshot.totalKeys,
      },
      present: { revision: revision === 0 ? undefined : revision },
      now: new Date(),
      ...(saved !== undefined && (await compare(saved, source))),
    })
    emit({ type: 'warning', message: loss })
    warnOfV2Keys(session, observed)
    const v2 = v2Sentence(v2KeysOf(observed))
    const question = [
      `The restore ends the cluster ${cluster.name} and forms a new one on ${namesOf(cluster.nodes).join(', ')} with the data of ${source.from}.`,
      'The writes described above are lost. The old data is renamed, not deleted.',
      ...(gone.length === 0 ? [] : ['Lost hosts leave the inventory.']),
      ...(v2 === undefined ? [] : [`Also, ${v2}.`]),
    ].join(' ')
    if (!(await ask.typed(question, cluster.name, '--yes'))) throw notConfirmed()
  } catch (error) {
    if (saved !== undefined) rmSync(saved)
    throw error
  }
  if (saved !== undefined)
    emit({
      type: 'note',
      message: `snapshot saved: ${saved}; to undo the restore: etcd-deploy snapshot restore --replace ${quoteFileName(saved)}`,
    })
}

/** A cluster that must be restored may be too damaged for a snapshot. */
async function savePresent(session: Session): Promise<string | undefined> {
  const { cluster, emit, signal } = session
  const time = new Date().toISOString().replaceAll(/[:.]/g, '-')
  try {
    return (await takeSnapshot(session, join(session.state.snapshotFolder(), `${cluster.name}-${time}.db`))).file
  } catch (error) {
    if (!(error instanceof DeployError) || signal.aborted) throw error
    emit({ type: 'warning', message: `no snapshot of the present data was saved: ${error.message}` })
    return undefined
  }
}

async function compare(saved: string, source: Source): Promise<Partial<Loss>> {
  const [present, restored] = [new LiveSum(), new LiveSum()]
  try {
    const status = await snapshotStatus(saved, { onRevision: present.add })
    await snapshotStatus(source.snapshot.file, { skipHashCheck: true, onRevision: restored.add })
    return {
      present: { revision: servedRevision(status), keys: status.totalKeys },
      changes: keyChanges(present, restored),
    }
  } catch (error) {
    // The text then says that the keys were not compared.
    if (error instanceof DeployError) return {}
    throw error
  }
}
