import { suggest } from '#base/suggest.ts'
import { refusal, refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import type { PlannedStop } from './planned-stop.ts'

/**
 * Refuses to stop a healthy member while the alarm CORRUPT is active. The members' data differs then, and this member
 * may be the one whose data is right. Unknown alarms refuse too, except for a stop of the whole cluster.
 */
export function checkNoCorruption(
  _: Cluster,
  { kind, member, host, tried }: PlannedStop,
  observed: ObservedState,
): Problem | undefined {
  if (!isHealthy(reached(observed, member))) return undefined
  const areAlarmsUnknown = reachedHosts(observed).every(
    ([, hostState]) => !isHealthy(hostState) || hostState.etcd?.hidesAlarms === true,
  )
  if (areAlarmsUnknown && kind !== 'whole cluster')
    return refusalOn(host, {
      message: `no member has listed the alarms, and with the alarm CORRUPT ${member} must not be stopped`,
      tried: 'etcdctl alarm list',
      next: `run the same command again; if this repeats, find the cause: ${suggest`status`}`,
    })[0]

  // etcd uses the member ID 0 for an alarm that concerns no particular member.
  const raisedBy = activeAlarms(observed)
    .filter((alarm) => alarm.kind === 'CORRUPT')
    .map(({ memberId }) => (memberId === '0' ? 'no particular member' : `member ${memberId}`))
  if (raisedBy.length === 0) return undefined
  const alarm = 'etcd has the alarm CORRUPT: the data of the members differs'
  return refusal({
    code: 'alarm-corrupt',
    ...(kind === 'whole cluster'
      ? { message: `${alarm}, and any healthy member may have the right data`, tried: 'read the alarms of the cluster' }
      : { message: `${alarm}, and ${member} may be the member whose data is right`, tried, host }),
    answered: `CORRUPT of ${raisedBy.join(', ')}`,
    next: `repair the cluster first: ${suggest`status`} lists the steps`,
  })[0]
}
