import { DeployError } from '#base/errors.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { compareVersions, minorSeries } from '#etcd/releases/versions.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { Cluster } from '#inventory/model.ts'
import { mebibytes, quotaBelow } from '../quota.ts'

/** The facts that the checks need. `recover` knows only some of them before it stops the survivors. */
export type SnapshotFacts = Pick<
  SnapshotToRestore,
  'file' | 'sizeBytes' | 'totalSizeBytes' | 'clusterVersion' | 'authEnabled'
>

/** Reasons why the cluster of this inventory could not serve the data of a snapshot. */
export function checkSnapshotFits(cluster: Cluster, snapshot: SnapshotFacts): Problem[] {
  return [checkSnapshotVersion, checkSnapshotAuth, checkQuota]
    .flatMap((check) => check(cluster, snapshot))
    .concat(unchecked(snapshot))
}

/** False if the checksum is correct, but the controller cannot read the database. */
export function isDatabaseReadable({ totalSizeBytes }: SnapshotFacts): boolean {
  return totalSizeBytes !== undefined
}

function unchecked(snapshot: SnapshotFacts): Problem[] {
  if (isDatabaseReadable(snapshot)) return []
  const message = `etcd-deploy cannot read the database in ${snapshot.file}, so its release and authentication were not checked`
  return [{ error: new DeployError({ message }), warning: true }]
}

/** Refuses data of a newer minor version, because etcd would not start with it. */
export function checkSnapshotVersion(
  { version }: Cluster,
  { file, clusterVersion = null }: Pick<SnapshotToRestore, 'file' | 'clusterVersion'>,
): Problem[] {
  if (clusterVersion === null) return []
  const theirs = minorSeries(clusterVersion)
  const ours = minorSeries(version)
  if (compareVersions(theirs, ours) <= 0) return []
  return refusal({
    message: `${file} was written by etcd ${theirs}, and etcd ${version} cannot read it`,
    next: `set version to ${theirs} or later in the inventory`,
  })
}

/** Refuses data with authentication if no certificate or password can log in, as all health checks would fail. */
export function checkSnapshotAuth(
  { tls, auth }: Cluster,
  { file, authEnabled = false }: Pick<SnapshotToRestore, 'file' | 'authEnabled'>,
): Problem[] {
  if (!authEnabled || auth?.root !== undefined || (tls.mode === 'mutual' && tls.clientCertAuth !== false)) return []
  if (tls.mode === 'mutual')
    return refusal({
      message: `${file} has etcd's authentication enabled, but with tls.clientCertAuth: false etcd-deploy cannot log in by its certificate`,
      next: 'set auth.root.password, or remove tls.clientCertAuth from the inventory',
    })
  return refusal({
    message: `${file} has etcd's authentication enabled, which needs client certificates, but tls.mode is ${tls.mode}`,
    next: "set auth.root.password, or tls: { mode: 'mutual' } in the inventory",
  })
}

/** Refuses data that is larger than the quota, because etcd would start but reject all writes. */
export function checkQuota(cluster: Cluster, { file, ...sizes }: SnapshotFacts): Problem[] {
  // Prefer the size of the database (`totalSizeBytes`) to that of the file: the copy of a member's own file ends with
  // unused space, which etcd does not count.
  const sizeBytes = sizes.totalSizeBytes ?? sizes.sizeBytes
  const tooSmall = quotaBelow(cluster, sizeBytes)
  if (tooSmall === undefined) return []
  return refusal({
    code: 'quota-too-small',
    message: `${file} has ${mebibytes(sizeBytes)} MiB, more than ${tooSmall.quota}, so the cluster would reject all writes`,
    tried: `compare with the quota of ${tooSmall.names.join(', ')}`,
    next: 'increase quota-backend-bytes in the settings of the inventory (at most 8GiB), then run the same command again',
  })
}
