import type { Additions } from '#desired/additions.ts'
import type { Formation } from '#desired/formation.ts'
import type { Wave } from '#engine/plan.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { features } from './feature.ts'
import type { ChangeOptions } from './options.ts'
import type { Session } from './session.ts'

/**
 * A part of the inventory that etcd stores itself, such as users. It is the same for all members, so `up` applies it
 * through one of them, after its stages. No other command applies it.
 */
export interface InsideEtcd {
  /** Returns what the members need for it. Every command calls this when it computes the desired state. */
  prepare(facts: Preparing): Promise<Additions | undefined>
  /** Refuses `up` before it changes a host. */
  check(session: Session): Promise<void>
  plan(session: Session, options: ChangeOptions, observed: ObservedState): Promise<Wave<unknown>[]>
  apply(session: Session, options: ChangeOptions, observed: ObservedState): Promise<void>
}

export interface Preparing {
  cluster: Cluster
  store: PkiStore | undefined
  formation: Formation
  observed: ObservedState
  /** False if the command only compares: then placeholders stand for what it would create in `pki/`. */
  mayWrite: boolean
  /** A bootstrap gets the data of a snapshot. */
  isRestore: boolean
}

/** With `--on`, there is none, as it would change more than these nodes. */
export async function insideEtcd({ cluster, on }: Pick<Session, 'cluster'> & Partial<Session>): Promise<InsideEtcd[]> {
  if (on !== undefined) return []
  return (await Promise.all(features().map(async (feature) => (await feature.insideEtcd?.(cluster)) ?? []))).flat()
}

export async function additionsOfFeatures(facts: Preparing): Promise<Additions[]> {
  const hooks = await insideEtcd({ cluster: facts.cluster })
  return (await Promise.all(hooks.map(async (hook) => (await hook.prepare(facts)) ?? []))).flat()
}
