import { storeIn } from './model/database-file.ts'
import { storesOn, type World } from './model/world.ts'
import { localRecord } from './user.ts'

/**
 * Returns the keys whose loss the user accepts with a yes to the question that is now open, or with `--yes`. `shown` is the
 * output so far. A new cluster that lacks any other key has lost an acknowledged write.
 */
export function keysAtStake(world: World, args: readonly string[], shown: string): readonly string[] {
  const { id, leader, store } = world.etcd
  // `recover` cannot count what only dead hosts have, and must take all else. With `--from`, the user chooses.
  if (args[0] === 'recover' && !args.includes('--from')) {
    const surviving = world.machines.flatMap(storesOn).flatMap(({ keys }) => keys)
    return store.keys.filter((key) => !surviving.includes(key))
  }
  const [file] = args.flatMap((word) => world.controller.get(word) ?? [])
  if (args[0] !== 'snapshot' || file === undefined) return store.keys
  // The question is about the cluster that the restore replaces, not about the one that it has formed.
  if ((localRecord(world)?.args.clusterId ?? id) !== id) return []
  const saved = storeIn(Buffer.from(file.text, 'latin1')).keys
  const lost = store.keys.filter((key) => !saved.includes(key))
  const counted = shown.match(/(?<=keys that are lost: )\d+/g)?.at(-1)
  // A cluster without a leader gives no snapshot to compare with.
  return leader === undefined || Number(counted) === lost.length ? lost : []
}
