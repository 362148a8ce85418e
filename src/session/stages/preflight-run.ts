import { observeWith } from '#engine/observe.ts'
import type { Probe } from '#engine/playbook.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withPeerPorts } from '#observe/network/read-peer-ports.ts'
import { reached, withHost, type ObservedState } from '#observe/state.ts'
import { withRenamedData } from '#steps/renamed-data.ts'
import { contextOf, type Session } from '../session.ts'
import { withLocks } from '../with-locks.ts'
import { excusingLeavers } from './cluster-problems.ts'
import { openProvider, type ProviderRequest, type EtcdProvider } from './etcd-provider.ts'
import { withoutHeldHosts } from './held-hosts.ts'
import { singleChange } from './scope.ts'
import { noInputs } from './step-inputs.ts'

/**
 * Runs the preflight, the checks for all reasons to refuse, before the command writes anything, such as a snapshot or
 * an edit of the inventory. Reads the hosts itself if `observed` is undefined. Binaries and secrets are left to
 * `checkController`.
 */
export async function refuseEarly(
  session: Session,
  observed: ObservedState | undefined,
  change: ProviderRequest,
): Promise<void> {
  const { provider, checkedState } = await checkedProvider(session, observed, change)
  // Takes all locks, to find another run before the inventory is edited, or a host that connects but cannot be read.
  const probes = (host: string): Probe[] => (reached(checkedState, host) === undefined ? provider.probes(host) : [])
  await withLocks(session, () => Promise.resolve(), probes)
}

/** Works like `refuseEarly` but takes no locks, for a command that has found nothing to change. */
export async function refuseMismatch(
  session: Session,
  observed: ObservedState | undefined,
  change: ProviderRequest = {},
): Promise<void> {
  await checkedProvider(session, observed, change)
}

/**
 * Runs the checks, and throws if one refuses. Returns the provider that has made them, and the state that it has
 * checked.
 */
async function checkedProvider(
  session: Session,
  observed: ObservedState | undefined,
  change: ProviderRequest,
): Promise<{ provider: EtcdProvider; checkedState: ObservedState }> {
  const provider = await openProvider(
    // Check all nodes, whatever `--on` says. A command that changes only some of them names these in `change.on`.
    { ...session, on: undefined },
    // `noInputs`: the checks need neither binaries nor secrets.
    { scope: singleChange, recorded: undefined, uses: noInputs, ...change },
  )
  const { probes } = provider
  const context = { ...contextOf(session), probes }
  // The quorum check for a removal (`leaves`) must know which members reach each other's peer ports. The provider's own
  // probes read that, but the caller's `observed` may lack it.
  const withHeld =
    observed === undefined
      ? await observeWith(provider, context)
      : change.leaves === undefined
        ? observed
        : await withPeerPorts(session, observed)
  const checkedState = withoutHeldHosts(session.cluster, { scope: singleChange, ...change }, withHeld)
  // The provider knows only the records on the hosts.
  const localRecord = await session.state.record.read()
  const check = (state: ObservedState): Problem[] => excusingLeavers(localRecord, state, provider.check(state))
  refuse(session, check(checkedState))
  // The result is not needed: preparing throws if `pki/` or the members do not match the inventory.
  await provider.prepare(checkedState, { purpose: 'compare' })
  const { joins } = change
  const host = joins === undefined ? undefined : reached(checkedState, joins)
  // Continue only for a joining host that has a bootstrap marker (`formed`), and no member of another tool (`found`).
  if (joins === undefined || host?.formed === undefined || host.found !== undefined) return { provider, checkedState }
  // The host of the new member still has old data, which the run will rename. Some checks pass only because of that
  // data, so repeat them on the predicted state without it.
  const afterRename = withHost(checkedState, joins, (hostState) =>
    withRenamedData(clusterOn(session.cluster, joins), hostState),
  )
  refuse(
    session,
    check(afterRename).filter(({ warning }) => warning !== true),
  )
  await provider.prepare(afterRename, { purpose: 'compare' })
  return { provider, checkedState }
}
