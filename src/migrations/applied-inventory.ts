import { defaultCaYears, longLeafDays } from '#inventory/lifetimes.ts'
import type { Cluster } from '#inventory/model.ts'

/** The version of `applied.json` in `pki/`. */
export const appliedVersion = 2

export function isKnownAppliedVersion(version: number): boolean {
  return version === 1 || version === appliedVersion
}

/**
 * Version 1 has `leafDays: 365` and `caYears: 10` also if the inventory did not set them. Where it has such an old
 * default and the local inventory has today's, the result has today's.
 */
export function migrateApplied<T extends Pick<Cluster, 'tls'>>(
  { v: version, cluster: applied }: { v: number; cluster: T },
  local: Pick<Cluster, 'tls'>,
): T {
  if (version === appliedVersion) return applied
  const { leafDays, caYears } = applied.tls
  const tls = {
    ...applied.tls,
    ...(leafDays === 365 && local.tls.leafDays === longLeafDays && { leafDays: longLeafDays }),
    ...(caYears === 10 && local.tls.caYears === defaultCaYears && { caYears: defaultCaYears }),
  }
  return { ...applied, tls }
}
