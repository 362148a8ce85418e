import type { CaTarget } from '#desired/state.ts'
import { task } from '#engine/task.ts'
import type { NextCa } from '#pki/next-ca.ts'
import type { PkiStore } from '#pki/store.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { caTargetOf } from './ca-stages.ts'

/** A replacement of the CA. `pki/` numbers its CAs by generation, and `to` describes the new one. */
interface CaRotation {
  /** Generation of the CA that signed certificates before the rotation. */
  from: number
  to: NextCa
  /** The old CA has expired: restart all members that do not serve at the same time. */
  restartTogether?: true
}

/**
 * Returns the options with which a run of stages rotates the CA. Each stage has a target, such as `trust both`:
 * `moveTo` records it in `pki/`, from which the hosts then get their files, and `targetOf` tells which one is recorded.
 */
export function rotating(rotation: CaRotation): ClusterChange {
  const targetOf = (store: PkiStore): CaTarget => caTargetOf(store, rotation.from)
  return {
    restartsTogether: () => rotation.restartTogether === true,
    caChange: {
      targetOf,
      async moveTo(store, target, emit) {
        if (!isCaTarget(target) || targetOf(store) === target) return
        const what = taskNames[target]
        await task(emit, { id: `t-${what}`, what }, () => moveCa(store, rotation, target))
      },
    },
  }
}

/**
 * Changes `pki/` to the target of the current stage. A rotation goes through the targets in the order of `taskNames`,
 * and a rollback returns to the first. Writes nothing if `pki/` is already there.
 */
async function moveCa(store: PkiStore, { from, to }: CaRotation, target: CaTarget): Promise<void> {
  // On leaving the first target, add the new CA, which is then trusted too.
  if (target !== 'trust the old' && caTargetOf(store, from) === 'trust the old') await store.beginCa(to)
  // The generation of the new CA. `store.next` is unset once only that CA is trusted.
  const next = store.next ?? store.generation
  if (target === 'trust the old' || target === 'trust both') await store.issueFrom(from)
  else await store.issueFrom(next)
  if (target === 'trust the old') await store.trustOnly([from])
  if (target === 'trust the new') await store.trustOnly([next])
}

function isCaTarget(target: string | undefined): target is CaTarget {
  return target !== undefined && Object.hasOwn(taskNames, target)
}

const taskNames: Record<CaTarget, string> = {
  'trust the old': 'go back to the old CA',
  'trust both': 'prepare trust in both CAs',
  'issue from the new': 'use the new CA for new certificates',
  'trust the new': 'end trust in the old CA',
}
