import type { Alarm } from '#etcd/etcdctl-output.ts'
import { isHealthy } from './members.ts'
import { reachedHosts, withHost, type ObservedState } from './state.ts'

/**
 * The cluster's alarms, which each member lists in its status. Members without quorum may report old alarms, so they
 * count only if no member is healthy.
 */
export function activeAlarms(observed: ObservedState): Alarm[] {
  const hosts = reachedHosts(observed).map(([, hostState]) => hostState)
  const healthy = hosts.filter((hostState) => isHealthy(hostState))
  const texts = (healthy.length > 0 ? healthy : hosts).flatMap(({ etcd }) => etcd?.status?.errors ?? [])
  const alarms = texts.flatMap((text) => alarmIn(text) ?? [])
  return [...new Map(alarms.map((alarm) => [`${alarm.memberId} ${alarm.kind}`, alarm])).values()]
}

/** Predicts the observed state after `etcdctl alarm disarm`. */
export function withoutAlarms(observed: ObservedState): ObservedState {
  return reachedHosts(observed).reduce(
    (state, [host]) =>
      withHost(state, host, ({ etcd }) => ({
        etcd: etcd && { ...etcd, status: etcd.status && { ...etcd.status, errors: [] } },
      })),
    observed,
  )
}

/**
 * Parses `memberID:1234 alarm:NOSPACE `, with the ID in decimal, or `alarm:CORRUPT ` if the ID is 0. Other errors, such
 * as a missing leader, are not alarms.
 */
function alarmIn(text: string): Alarm | undefined {
  const match = /^\s*(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)/.exec(text)
  if (match === null) return undefined
  const [, id = '0', kind] = match
  return {
    memberId: BigInt(id).toString(16),
    kind: kind === 'NOSPACE' || kind === 'CORRUPT' ? kind : 'unknown',
  }
}
