import { isDeepStrictEqual } from 'node:util'

import { putFiles, textFile, type DesiredFile } from '#desired/file.ts'
import type { DesiredMember, EtcdStep } from '#desired/state.ts'
import { quotaOf } from '#etcd/quota.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster } from '#inventory/model.ts'
import { quotaNow } from '#observe/data/stored-database.ts'
import { reachedHosts, type ReachedHost } from '#observe/state.ts'
import { restartStep } from '#steps/rolling-restart.ts'

/** Changes only the quota, so that nothing else that `up` needs or would change can stand in the way of the repair. */
export const raiseQuota: EtcdStep = restartStep({
  name: 'larger quota',
  replaces: (member, on) => [envWithQuota(member, on)],
  reasonFor: (member, on, { cluster }) =>
    on.process !== undefined && isTooLow(cluster, member, on) ? 'the inventory has a larger quota' : undefined,
})

export const raiseQuotaOfStopped: EtcdStep = {
  name: 'larger quota for stopped members',
  next: ({ cluster, members }, observed) =>
    reachedHosts(observed).flatMap(([host, on]) => {
      const member = members.get(host)
      if (member === undefined || on.process !== undefined || !isTooLow(cluster, member, on)) return []
      return [putFiles(observed, host, 'write the larger quota', [envWithQuota(member, on)])]
    }),
}

const variable = 'ETCD_QUOTA_BACKEND_BYTES'

function isTooLow(cluster: Cluster, { environment }: DesiredMember, on: ReachedHost): boolean {
  return (quotaNow(cluster, on) ?? Infinity) < (quotaOf(environment[variable]) ?? 0)
}

/** Prefers the file that `up` would write, if nothing else differs. */
function envWithQuota({ envOnceFormed: desired, environment }: DesiredMember, on: ReachedHost): DesiredFile {
  const { path, mode, owner, group, content } = desired
  const others = (on.files.get(path)?.text ?? '').replaceAll(new RegExp(`^${variable}=.*\n`, 'gm'), '')
  const text = environment[variable] === undefined ? others : `${others}${variable}=${environment[variable]}\n`
  const desiredText = content.kind === 'bytes' ? Buffer.from(content.bytes).toString() : ''
  return isDeepStrictEqual(envValues(text), envValues(desiredText))
    ? desired
    : textFile(path, text, { mode, owner, group })
}
