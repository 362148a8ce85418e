import { noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { hiddenHold, withoutHeld } from '#observe/holds.ts'
import type { ObservedState } from '#observe/state.ts'
import { isPartOfRestore, type ProviderOptions } from './cluster-change.ts'

type Run = Pick<ProviderOptions, 'scope' | 'on' | 'joins' | 'leaves' | 'operation' | 'restores' | 'commandWithOn'>

/** Hides the hosts of held members from a run, unless it starts, removes or replaces those members. */
export function withoutHeldHosts(cluster: Cluster, run: Run, observed: ObservedState): ObservedState {
  if (isPartOfRestore(run)) return observed
  const named = run.scope.checks.includes('held members') ? (run.on ?? []) : []
  return withoutHeld(cluster, observed, [...named, run.joins ?? [], run.leaves?.name ?? []].flat())
}

/** Notes each held member that the run leaves out. Refuses if the user has named one with `--on`. */
export function holdProblems({ nodes }: Cluster, { on, commandWithOn }: Run, observed: ObservedState): Problem[] {
  return nodes.flatMap(({ name }) => {
    const error = hiddenHold(observed, name)
    if (error === undefined || on?.has(name) === false) return []
    if (on !== undefined && commandWithOn !== undefined) return { error }
    return noteOn(name, { code: error.code, message: `left out, as ${error.message}`, next: error.next })
  })
}
