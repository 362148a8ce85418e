import { warningOf } from '#base/errors.ts'
import type { Emit } from '#engine/events.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkCrlMatch } from './crl-match.ts'
import { checkPkiMatch } from './pki-match.ts'

/** Finds the hosts that have CAs, certificates or revocations that `pki/` lacks. */
export async function checkPkiCurrent(
  cluster: Cluster,
  observed: ObservedState,
  store: PkiStore | undefined,
): Promise<Problem[]> {
  const problems = checkPkiMatch(cluster, observed, store)
  return problems.length > 0 ? problems : checkCrlMatch(cluster, observed, store)
}

/** For a command that only reads, but connects to the members with the admin certificate in `pki/`. */
export async function warnOfOlderPki(
  { cluster, emit }: { cluster: Cluster; emit: Emit },
  observed: ObservedState,
  store: PkiStore | undefined,
): Promise<void> {
  const [problem] = store === undefined ? [] : await checkPkiCurrent(cluster, observed, store)
  if (problem !== undefined) emit({ type: 'warning', ...warningOf(problem.error) })
}
