import { noteOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { hiddenHold, withoutHeld } from '#observe/holds.ts'
import { voters } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { checkNoneHeld } from '#preflight/holds.ts'
import { isPartOfRestore, type ProviderOptions } from './cluster-change.ts'

type Run = Pick<ProviderOptions, 'scope' | 'on' | 'joins' | 'leaves' | 'operation' | 'restores' | 'commandWithOn'>

/** Hides the hosts of held members from a run, unless it starts, removes or replaces those members. */
export function withoutHeldHosts(cluster: Cluster, run: Run, observed: ObservedState): ObservedState {
  if (isPartOfRestore(run)) return observed
  const named = run.scope.checks.includes('held members') ? (run.on ?? []) : []
  return withoutHeld(cluster, observed, [...named, run.joins ?? [], run.leaves?.name ?? []].flat())
}

/**
 * Notes each held member that the run leaves out. `up` and `restart` refuse instead if `--on` names one, or if the
 * others are too few for a quorum, as they would wait in vain.
 */
export function holdProblems(cluster: Cluster, { on, commandWithOn }: Run, observed: ObservedState): Problem[] {
  const held = cluster.nodes.flatMap(({ name }) => hiddenHold(observed, name) ?? [])
  const { length: voterCount } = voters(cluster, observed)
  if (commandWithOn !== undefined && voterCount - held.length < quorumOf(voterCount))
    return checkNoneHeld(cluster, observed, 'the quorum')
  return held.flatMap((error) => {
    const { code, host = '', message, next } = error
    if (on?.has(host) === false) return []
    if (on !== undefined && commandWithOn !== undefined) return { error }
    return noteOn(host, { code, message: `left out, as ${message}`, next })
  })
}
