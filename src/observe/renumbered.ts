import type { ReachedHost } from './state.ts'

/** A user or group that has another number now than the member's process has. */
export interface Renumbering {
  kind: 'user' | 'group'
  ofProcess: number
  ofAccount: number
}

/**
 * Finds the IDs of etcd's account that have changed since the member was started. The kernel knows only numbers, so
 * until a restart, the files of such a member must keep the old ones.
 */
export function renumberings({ process, found }: Pick<ReachedHost, 'process' | 'found'>): Renumbering[] {
  if (process?.nextStart === undefined || found !== undefined) return []
  const { processIds, accountIds } = process.nextStart
  return (
    [
      ['user', processIds.uid, accountIds.uid],
      ['group', processIds.gid, accountIds.gid],
    ] as const
  ).flatMap(([kind, ofProcess, ofAccount]) =>
    ofProcess === undefined || ofAccount === undefined || ofProcess === ofAccount
      ? []
      : [{ kind, ofProcess, ofAccount }],
  )
}

export function renumberingText(changed: readonly Renumbering[]): string {
  return changed
    .map(({ kind, ofProcess, ofAccount }) => `its ${kind} now has the ID ${ofAccount}, but it runs with ${ofProcess}`)
    .join(', and ')
}

/** Replaces etcd's user and group in the rights of a file by the numbers with which the member runs, if these differ. */
export function forRunningMember<Rights extends { owner?: string; group?: string }>(
  rights: Rights,
  hostState: ReachedHost | undefined,
): Rights {
  const names = hostState?.process?.nextStart?.account
  return (hostState === undefined ? [] : renumberings(hostState)).reduce((before, { kind, ofProcess }) => {
    const key = kind === 'user' ? 'owner' : 'group'
    return before[key] === names?.[kind] ? { ...before, [key]: String(ofProcess) } : before
  }, rights)
}

/**
 * Whether a file has the desired owner and group, of which an absent one may be any. On a renumbered host, a name
 * says nothing about the member's access, so those of etcd's account are not compared.
 */
export function hasOwners(
  observed: { owner: string; group: string },
  desired: { owner?: string; group?: string },
  hostState: ReachedHost | undefined,
): boolean {
  const numbered = forRunningMember(desired, hostState)
  return (['owner', 'group'] as const).every(
    (key) => desired[key] === undefined || desired[key] === observed[key] || numbered[key] !== desired[key],
  )
}
