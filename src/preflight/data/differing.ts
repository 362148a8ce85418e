import { suggest } from '#base/suggest.ts'
import type { NodeName } from '#inventory/model.ts'
import { compareHashes, type Hashes, type Integrity } from '#observe/integrity/compare-hashes.ts'
import type { StateOf } from '../admit.ts'
import { repairLine, repairsOf } from '../repairs.ts'

/**
 * Compares the hashes of the members' data, and advises the repair of those that differ. `down` is a further member
 * that the running command is to replace.
 */
export function integrityOf(hashes: Hashes, down?: NodeName): Integrity {
  const integrity = compareHashes(hashes)
  const [first, ...rest] = integrity.differing
  if (first === undefined) return integrity
  const names = down === undefined ? [...rest, first] : [first, ...rest, down]
  // Take the best repair of each member, assuming that the members before it have been repaired already.
  const repairs = names.flatMap((name, done) =>
    repairsOf(name, undefined, { names: names.slice(done), stateOf }).slice(0, 1),
  )
  const removed = repairs.filter(({ command }) => command === 'member remove')
  const next = [
    ...repairs.map((repair) =>
      repair.node === down ? `run the same command again to replace ${down}` : repairLine(repair),
    ),
    ...removed.map(({ node }) => `write ${node} into the inventory again, then: ${suggest`member add ${node}`}`),
  ]
  return { ...integrity, next }
}

/** Treats a member with wrong data like one without data, because a new member may copy the data of any other. */
const stateOf: StateOf = (id) => ({ kind: 'without data', id })
