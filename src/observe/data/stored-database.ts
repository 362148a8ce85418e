import { layoutOf } from '#deployed/layout.ts'
import { isAtQuota, notableBytes, quotaOf } from '#etcd/quota.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { activeAlarms } from '../active-alarms.ts'
import { isHealthy } from '../members.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '../state.ts'

export function databaseFile({ paths }: HostCluster): string {
  return `${paths.data}/member/snap/db`
}

/** `space --reclaim` touches this file on the hosts of running members before it compacts a nearly full database. */
export function reclaimedMark(cluster: Cluster): string {
  return `${layoutOf(cluster).stateDir}/reclaimed`
}

/** Parses the line `stored BYTES`, which the probe prints for a stopped member. */
export function readStoredBytes(stdout: string): number | undefined {
  const bytes = /^stored (\d+)$/m.exec(stdout)?.[1]
  return bytes === undefined ? undefined : Number(bytes)
}

/** The quota of the running member, or the one with which it would start. */
export function currentQuota(cluster: Cluster, { process, files }: ReachedHost): number | undefined {
  const text = files.get(layoutOf(cluster).env)?.text
  const environment = process?.environment ?? (text === undefined ? undefined : envValues(text))
  return environment === undefined ? undefined : quotaOf(environment['ETCD_QUOTA_BACKEND_BYTES'])
}

/** The member has data and could be started, but is neither running nor about to. */
export function isStopped({ process, unit, storedBytes }: ReachedHost): boolean {
  const isIdle = unit.active === 'inactive' || unit.active === 'failed'
  return process === undefined && isIdle && unit.loaded && unit.isMasked !== true && storedBytes !== undefined
}

/** The size that the data needs according to the healthy members. Undefined if there are none. */
export function neededBytes(observed: ObservedState): number | undefined {
  const sizes = reachedHosts(observed).flatMap(([, hostState]) =>
    isHealthy(hostState) ? (hostState.etcd?.status?.dbSizeBytes ?? []) : [],
  )
  return sizes.length === 0 ? undefined : Math.min(...sizes)
}

/**
 * Whether this stopped member would stop the writes of the whole cluster when it starts. Its file may be small now: it
 * repeats all writes that it has missed, also those that have filled the others before their space was reclaimed.
 */
export function wouldRaiseAlarm(cluster: Cluster, name: NodeName, observed: ObservedState): boolean {
  const hostState = reached(observed, name)
  if (hostState === undefined || !isStopped(hostState) || activeAlarms(observed).length > 0) return false
  const size = hostState.storedBytes ?? 0
  const quota = currentQuota(cluster, hostState) ?? Infinity
  if (quota === Infinity) return false
  const needed =
    neededBytes(observed) ?? Math.min(...reachedHosts(observed).map(([, each]) => each.storedBytes ?? Infinity))
  // Its file is at the quota, and notably larger than the data needs.
  if (isAtQuota(size, quota) && size - needed >= notableBytes(quota) / 2) return true
  // Otherwise it is at risk if the others have reclaimed space since its database was last written.
  const databaseAgeS = ageS(hostState, databaseFile(clusterOn(cluster, name))) ?? 0
  return reachedHosts(observed).some(([, each]) => (ageS(each, reclaimedMark(cluster)) ?? Infinity) < databaseAgeS)
}

/**
 * Returns the age of a file, because ages can be compared between hosts whose clocks differ. Returns undefined if the
 * file is missing, or its time is in the future.
 */
function ageS({ files, clock }: ReachedHost, path: string): number | undefined {
  const file = files.get(path)
  const age = file && clock.hostMs / 1000 - file.modifiedS
  return age === undefined || age < 0 ? undefined : age
}
