import { layoutOf } from '#deployed/layout.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import {
  isOn,
  protectionSettings,
  protectionsIn,
  valueIn,
  withProtections,
  withValue,
  type Protection,
} from '#etcd/settings/protections.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'

/**
 * Protections are etcd settings that etcd-deploy turns on by default, such as corruption checks and compaction. Returns
 * those that the inventory asks for, but that no member of an existing cluster has yet. Only a command that has
 * compared the members and saved a snapshot may turn them on: a member that differs would no longer start, and the
 * first compaction deletes history.
 */
export function pendingProtections(cluster: Cluster, observed: ObservedState): Protection[] {
  const { version, nodes } = cluster
  const current = reachedHosts(observed)
    .map(([, host]) => currentSettings(cluster, host))
    .filter((settings) => settings !== undefined)
  if (current.length === 0) return []
  const desired = nodes.map(({ settings }) => withProtections(settings, version))
  return protectionsIn(version).filter(
    (protection) =>
      desired.some((settings) => isOn(protection, settings)) && !current.some((settings) => isOn(protection, settings)),
  )
}

/** Adds the default protections to the settings of a node. Those in `pending` keep their `current` values. */
export function protectedNode(
  cluster: Cluster,
  node: Node,
  pending: readonly Protection[],
  current: Node['settings'] = {},
): Node {
  const desired = withProtections(node.settings, cluster.version)
  const settings = pending
    .filter((protection) => isOn(protection, desired))
    .reduce((values, each) => withValue(values, each, valueIn(current, each), cluster.version), desired)
  // Sorted like the inventory's settings, so that a default and the same explicit value give the same file.
  return { ...node, settings: Object.fromEntries(Object.entries(settings).toSorted(([a], [b]) => (a < b ? -1 : 1))) }
}

/** The settings of the protections on a host, or undefined if it has no member. */
export function currentSettings(cluster: Cluster, { process, files }: ReachedHost): Node['settings'] | undefined {
  const written = files.get(layoutOf(cluster).env)?.text
  const environment = written === undefined ? process?.environment : envValues(written)
  return environment && protectionSettings(environment)
}
