import { refusedError, usageError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import type { Auth } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { openProvider } from '#session/stages/etcd-provider.ts'
import { refuseMismatch } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { singleChange } from '#session/stages/scope.ts'
import { noInputs } from '#session/stages/step-inputs.ts'
import { withLocks } from '#session/with-locks.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { rollingRestart } from '#steps/rolling-restart.ts'
import { clusterToken } from './new-cluster.ts'
import { makeTokenKey } from './tokens/token-key.ts'

/** A running cluster with `auth` in its inventory, without the nodes that are no members yet. */
export interface Members {
  session: Session
  observed: ObservedState
  auth: Auth
  store: PkiStore
  /** The cluster token. */
  token: string
}

/** Reads the hosts and `pki/` for an `auth` command. Throws unless the inventory has `auth` and the cluster exists. */
export async function openMembers(fullSession: Session): Promise<Members> {
  const { auth, name, pki } = fullSession.cluster
  if (auth === undefined)
    throw usageError(
      'the inventory has no auth',
      `declare the users and roles first: ${manual('docs/auth.md')} shows how`,
    )
  const all = await observeHosts(fullSession)
  const session = withoutNewNodes(fullSession, all)
  const observed = hostsOf(session.cluster, all)
  const store = await session.state.openPki()
  const token = clusterToken(store, observed)
  if (store !== undefined && token !== undefined) return { session, observed, auth, store, token }
  // Let preflight refuse first, because it explains more precisely why the cluster or pki/ is missing.
  await refuseMismatch(session, observed)
  throw refusedError({ message: `${pki.dir} has no record of the cluster ${name}`, next: `run: ${suggest`up`}` })
}

/** Whether a member does not run with the settings in `pki/` and in the inventory yet, as after an interrupted run. */
export async function hasRestartsLeft({ session, observed }: Members): Promise<boolean> {
  const provider = await openProvider(session, { scope: singleChange, uses: noInputs })
  const desired = await provider.prepare(observed, { purpose: 'plan' })
  return desired !== undefined && rollingRestart.next(desired, observed).length > 0
}

/**
 * Restarts, one at a time, the members that do not run with the current settings and the key for login tokens in
 * `pki/`. With `new key`, first replaces that key.
 */
export async function restartWithKey(
  { session, observed, store, token }: Members,
  options: ChangeOptions,
  key: 'new key' | 'same key',
): Promise<ObservedState> {
  if (key === 'new key') await withLocks(session, () => makeTokenKey(session.cluster, store, token, observed))
  const { default: playbook } = await import('../../../playbooks/auth.ts')
  return (await runStages(session, playbook.stages, options, { scope: singleChange })).observed
}
