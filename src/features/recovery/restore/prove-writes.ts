import { DeployError } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import type { Alarm } from '#etcd/etcdctl-output.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { memberList } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { leaveUrgentTasks } from './tasks.ts'

/**
 * Clears the alarms that came with the snapshot, and tries a write. Returns the error if the cluster rejects it.
 * `snapshotAlarmCount` is undefined if it is unknown. The caller holds the locks.
 */
export async function proveWrites(
  session: Session,
  observed: ObservedState,
  snapshotAlarmCount: number | undefined,
): Promise<DeployError | undefined> {
  const { cluster, connections, emit, signal, fence } = session
  const [node] = cluster.nodes
  if (node === undefined) return undefined
  const alarms = activeAlarms(observed)
  const ids = memberList(observed)?.map(({ id }) => id)
  const disarms = snapshotAlarmCount !== 0 && areOfOldMembers(alarms, ids)
  const what = disarms ? 'clear the alarms of the old cluster, and try a write' : 'try a write'
  const script = { text: prove, args: [disarms ? 'yes' : '', ...memberAccess(cluster, node)] }
  const { code, stderr } = await task(emit, { id: 'prove-writes', what }, () =>
    runScript(hostOf(connections, node.name), script, { what, signal, timeoutMs: 300_000, fence }),
  )
  if (disarms && alarms.some(({ kind }) => kind === 'CORRUPT')) {
    // The members agree now, so no later check can notice the damage.
    const message = 'the snapshot was saved during the alarm CORRUPT, so it may have the data of a damaged member'
    const next = `if the data is wrong, use an older snapshot: ${suggest`snapshot restore --replace FILE`}`
    leaveUrgentTasks(session, [{ error: new DeployError({ message, next }), warning: true }])
  }
  if (code === 0) return undefined
  return new DeployError({
    host: node.name,
    code: 'restored-without-writes',
    message: 'the data is restored, but the cluster rejects writes',
    tried: 'grant a lease',
    answered: stderr.trim(),
    next: `see the cause and its repair: ${suggest`status`}`,
  })
}

/**
 * Whether there are alarms, and all come from members of the old cluster. `ids` are the members of the new one. etcdctl
 * can only clear all alarms at once, so none may be cleared if a new member has raised one.
 */
export function areOfOldMembers(alarms: readonly Alarm[], ids: readonly string[] | undefined): boolean {
  return alarms.length > 0 && ids !== undefined && alarms.every(({ memberId }) => !ids.includes(memberId))
}

const prove = shellFile(import.meta.url, './prove-writes.sh')
