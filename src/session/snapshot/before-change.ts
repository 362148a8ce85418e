import { join } from 'node:path'

import { hasQuorum } from '../../observe/members.ts'
import { observeHosts } from '../../observe/hosts.ts'
import { reachedHosts } from '../../observe/state.ts'
import { takeSnapshot } from './take.ts'
import type { Session } from '../session.ts'

/** Saves a verified snapshot beside the inventory, before a risky change. It is never deleted automatically. */
export async function snapshotBeforeChange(
  session: Session,
  needs: 'every host' | 'quorum' = 'every host',
  without?: string,
): Promise<void> {
  const { cluster, emit } = session
  const observed = await observeHosts(session)
  // The run will be refused, and each attempt would leave another file.
  if (needs === 'every host' && reachedHosts(observed).length < cluster.nodes.length) return
  if (!hasQuorum(cluster, observed)) {
    emit({ type: 'warning', message: 'no snapshot was taken, as the cluster has no quorum' })
    return
  }
  const time = new Date().toISOString().replaceAll(/[:.]/g, '-')
  const path = join(session.state.snapshotFolder(), `${cluster.name}-${time}.db`)
  const { file } = await takeSnapshot(session, path, { without, resumes: true })
  emit({ type: 'note', message: `snapshot saved: ${file}` })
}
