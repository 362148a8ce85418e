import { suggest } from '#base/suggest.ts'
import { sudoEtcdctl } from '#deployed/service/sudo-etcdctl.ts'
import type { Alarm } from '#etcd/etcdctl-output.ts'
import type { Cluster } from '#inventory/model.ts'

export interface AlarmedMember {
  name: string
  id: string | null
}

/** An alarm and the commands that resolve it, in order and ready to paste. */
export function alarmStatus(kind: AlarmStatus['kind'], cluster: Cluster): AlarmStatus {
  const etcdctl = sudoEtcdctl(cluster)
  if (kind === 'NOSPACE') {
    return {
      kind,
      message: 'its database has reached the quota: the cluster takes no writes until the alarm is disarmed',
      next: [`free space and clear the alarm: ${suggest`space --reclaim`}`],
    }
  }
  if (kind === 'CORRUPT') {
    return {
      kind,
      message: 'its data differs from that of the other members',
      next: repairSteps(cluster),
    }
  }
  return { kind, message: 'an alarm that this version of etcd-deploy does not know', next: [`${etcdctl} alarm list`] }
}

/** Every alarm of the cluster, also one of a removed member: each stops all writes. `members`: undefined if unknown. */
export function clusterAlarms(
  alarms: readonly Alarm[],
  cluster: Cluster,
  members: readonly AlarmedMember[] | undefined,
): ClusterAlarm[] {
  return alarms.map(({ memberId, kind }) => {
    if (memberId === '0') return { memberId: null, member: null, ...alarmOfAll(kind, cluster) }
    if (members === undefined) {
      const { message, ...alarm } = alarmStatus(kind, cluster)
      return { memberId, member: null, ...alarm, message: `member ${memberId}: ${message}` }
    }
    const name = members.find(({ id }) => id === memberId)?.name
    if (name === undefined) return { memberId, member: null, ...alarmOfRemoved(kind, cluster, memberId) }
    return { memberId, member: name, ...alarmStatus(kind, cluster) }
  })
}

/** etcd raises CORRUPT without a member ID if its hash check finds no majority; before 3.6 it always does so. */
function alarmOfAll(kind: AlarmStatus['kind'], cluster: Cluster): AlarmStatus {
  if (kind !== 'CORRUPT') return { ...alarmStatus(kind, cluster), message: noWrites }
  return {
    kind,
    message:
      'the data of the members differs, and etcd does not say which member is wrong: the cluster takes no writes',
    next: repairSteps(cluster),
  }
}

/** The member in the alarm may be the wrong one: the periodic check of a damaged leader blames a follower. */
function repairSteps(cluster: Cluster): string[] {
  return [
    `find the member that differs: ${suggest`status --deep`}`,
    `replace it, which also clears the alarm: ${suggest`member replace NODE`}`,
    `only if all members have the same data, on one host: ${sudoEtcdctl(cluster)} alarm disarm`,
  ]
}

/** The alarm of a member outlives its removal (etcd-io/etcd#14379). */
function alarmOfRemoved(kind: AlarmStatus['kind'], cluster: Cluster, memberId: string): AlarmStatus {
  return {
    kind,
    message: `member ${memberId} raised it and is no longer in the cluster: the cluster takes no writes until the alarm is disarmed`,
    next: kind === 'CORRUPT' ? repairSteps(cluster) : [`on one host: ${sudoEtcdctl(cluster)} alarm disarm`],
  }
}

const noWrites = 'the cluster takes no writes until the alarm is disarmed'

export interface AlarmStatus {
  kind: 'NOSPACE' | 'CORRUPT' | 'unknown'
  message: string
  /** The steps that resolve it, in this order. */
  next: string[]
}

export interface ClusterAlarm extends AlarmStatus {
  /** Hexadecimal; `null`: etcd raised the alarm for no particular member. */
  memberId: string | null
  /** `null`: no member of the cluster has this ID. */
  member: string | null
}
