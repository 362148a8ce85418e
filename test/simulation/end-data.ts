import { storeIn } from './model/database-file.ts'
import { storesOn, type World } from './model/world.ts'
import type { Setting } from './scenarios.ts'

/** Returns what is wrong with the data of a healthy cluster. An undisturbed run is no measure, as it could be wrong too. */
export function flawInData(world: World, { scenario, before }: Setting): string | undefined {
  const { id, store } = world.etcd
  const isNew = id !== before.etcd.id
  const file = isNew ? before.controller.get(scenario.restores ?? '') : undefined
  const saved = file && storeIn(Buffer.from(file.text, 'latin1')).keys
  const givenUp = isNew ? world.user.keysGivenUp : []
  const dropped = before.etcd.store.keys.filter((key) => saved?.includes(key) === false && givenUp.includes(key))
  const kept = dropped.find((key) => store.keys.includes(key))
  if (kept !== undefined) return `the cluster has the key ${kept}, which the snapshot lacks`
  // A fault may destroy the last copy of a key. Each key that a host still has must be in the cluster.
  const survivingStores = world.machines.flatMap(storesOn)
  const surviving = survivingStores.flatMap(({ keys }) => keys).filter((key) => !givenUp.includes(key))
  const owed = [...(saved ?? []), ...surviving]
  const lost = owed.find((key) => !store.keys.includes(key))
  if (lost !== undefined) return `the cluster lacks the key ${lost}`
  if (isNew && [before.etcd.store, ...survivingStores].some((old) => old !== store && old.revision >= store.revision))
    return 'the revision is not above that of an earlier cluster'
  if (store.alarms.length > 0) return 'the alarm NOSPACE stays'
}
