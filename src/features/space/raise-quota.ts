import { isDeepStrictEqual } from 'node:util'

import { putFiles, textFile, type DesiredFile } from '#desired/file.ts'
import type { DesiredMember, EtcdStep } from '#desired/state.ts'
import { quotaOf } from '#etcd/quota.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster } from '#inventory/model.ts'
import { currentQuota } from '#observe/data/stored-database.ts'
import { reachedHosts, type ReachedHost } from '#observe/state.ts'
import { restartStep } from '#steps/rolling-restart.ts'

/**
 * Restarts each running member whose quota is below that of the inventory. It changes only the quota, so that no other
 * difference from the inventory, and no requirement of `up`, can block the repair.
 */
export const raiseQuota: EtcdStep = restartStep({
  name: 'larger quota',
  replaces: (member, hostState) => [envWithQuota(member, hostState)],
  reasonFor: (member, hostState, { cluster }) =>
    hostState.process !== undefined && isTooLow(cluster, member, hostState)
      ? 'the inventory has a larger quota'
      : undefined,
})

/** Writes the larger quota into the environment file of each stopped member, without starting it. */
export const raiseQuotaOfStopped: EtcdStep = {
  name: 'larger quota for stopped members',
  next: ({ cluster, members }, observed) =>
    reachedHosts(observed).flatMap(([host, hostState]) => {
      const member = members.get(host)
      if (member === undefined || hostState.process !== undefined || !isTooLow(cluster, member, hostState)) return []
      return [putFiles(observed, host, 'write the larger quota', [envWithQuota(member, hostState)])]
    }),
}

const variable = 'ETCD_QUOTA_BACKEND_BYTES'

function isTooLow(cluster: Cluster, { environment }: DesiredMember, hostState: ReachedHost): boolean {
  return (currentQuota(cluster, hostState) ?? Infinity) < (quotaOf(environment[variable]) ?? 0)
}

/**
 * The host's present environment file, with the new quota. If no other value differs, it is exactly the file that `up`
 * would write for a cluster that is already bootstrapped (`envOnceFormed`).
 */
function envWithQuota({ envOnceFormed: desired, environment }: DesiredMember, hostState: ReachedHost): DesiredFile {
  const { path, mode, owner, group, content } = desired
  const others = (hostState.files.get(path)?.text ?? '').replaceAll(new RegExp(`^${variable}=.*\n`, 'gm'), '')
  const text = environment[variable] === undefined ? others : `${others}${variable}=${environment[variable]}\n`
  const desiredText = content.kind === 'bytes' ? Buffer.from(content.bytes).toString() : ''
  return isDeepStrictEqual(envValues(text), envValues(desiredText))
    ? desired
    : textFile(path, text, { mode, owner, group })
}
