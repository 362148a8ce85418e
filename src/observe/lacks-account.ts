import type { ReachedHost } from './state.ts'

/** Whether the account of an installed member that does not run was deleted. */
export function lacksAccount(hostState: ReachedHost | undefined): boolean {
  if (hostState?.formed === undefined || !hostState.unit.loaded || hostState.process !== undefined) return false
  return !hostState.accounts.user || !hostState.accounts.group
}
