import { DeployError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { walDirOf } from '#deployed/layout.ts'
import type { Emit } from '#engine/events.ts'
import type { Problem } from '#engine/problem.ts'
import type { HostCluster } from '#inventory/model.ts'
import { isHealthy } from '../members.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '../state.ts'

/**
 * Keys of etcd's old v2 API are in no snapshot, so commands warn about them. Returns the first few top-level ones. It
 * prefers the answers of healthy members that serve this API to keys that were found in a member's files, which also
 * works without quorum and for stopped members.
 */
export function v2KeysOf(observed: ObservedState): string[] {
  // Skip members that emulate the v2 API, because they store its keys as normal v3 keys.
  const all = reachedHosts(observed).flatMap(([, hostState]) =>
    hostState.process?.environment[emulation] ? [] : [hostState],
  )
  const healthy = all.filter((hostState) => isHealthy(hostState))
  const current = healthy.length > 0 ? healthy : all
  const serving = current.filter(({ v2 }) => v2?.isServed === true)
  return [...new Set((serving.length > 0 ? serving : current).flatMap(({ v2 }) => v2?.keys ?? []))].toSorted()
}

/** The warning about these keys, in the same words for every command. Undefined if there are no keys. */
export function v2Sentence(keys: readonly string[]): string | undefined {
  if (keys.length === 0) return undefined
  return `the cluster has keys of the v2 API (${v2KeysText(keys)}): they are in no snapshot or backup, so a restore or recover loses them`
}

export function v2KeysText(keys: readonly string[]): string {
  return [...keys.slice(0, 3), ...(keys.length > 3 ? ['…'] : [])].join(', ').replaceAll(/\p{C}/gu, '?')
}

export function v2Warnings(observed: ObservedState): Problem[] {
  const message = v2Sentence(v2KeysOf(observed))
  if (message === undefined) return []
  const next = `save them separately, or move them to the v3 API: see "Keys of the v2 API" in ${manual('docs/upgrades.md')}`
  return [{ error: new DeployError({ message, next }), warning: true, isNote: true }]
}

export function warnOfV2Keys({ emit }: { emit: Emit }, observed: ObservedState): void {
  for (const { error } of v2Warnings(observed)) emit({ type: 'warning', message: error.message, next: error.next })
}

/** Parses the lines `v2 served`, `v2 served KEY` and `v2 stored KEY` of a probe. */
export function readV2Keys(stdout: string): ReachedHost['v2'] {
  const lines = [...stdout.matchAll(/^v2 (served|stored)(?: (\/.*))?$/gm)]
  if (lines.length === 0) return undefined
  return { keys: lines.flatMap(([, , key]) => key ?? []), isServed: lines.some(([, source]) => source === 'served') }
}

/** The directory with the files of the write-ahead log, in which the keys of a stopped member are searched. */
export function logDirOf(cluster: HostCluster): string {
  return walDirOf(cluster) ?? `${cluster.paths.data}/member/wal`
}

const emulation = 'ETCD_EXPERIMENTAL_ENABLE_V2V3'
