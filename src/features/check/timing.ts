import { suggest } from '#base/suggest.ts'
import { changeInventoryFile, type Editing } from '#editing/edit.ts'
import { timingOf } from '#etcd/releases/setting-rules.ts'
import type { Cluster } from '#inventory/model.ts'
import { editInventory, type Edited, type InventoryEdit } from '#inventory/source/edit.ts'
import { valueOf, whereWritten } from '#inventory/source/find-value.ts'
import { syntaxOf } from '#inventory/source/syntax.ts'
import type { Timing } from './model.ts'

/**
 * etcd recommends a heartbeat of about one round trip, and an election timeout of ten, up to 50 s. Less than its
 * defaults would leave no time for the disk. Rounding up to 50 ms gives the same answer at the next measurement.
 */
export function timingFor(longestRoundTripMs: number): Timing {
  const heartbeatMs = Math.min(5000, Math.max(100, Math.ceil(longestRoundTripMs / 50) * 50))
  return { heartbeatMs, electionMs: 10 * heartbeatMs }
}

/** Returns the cluster with these settings, or undefined after a warning that they cannot be written. */
export async function writeTiming(session: Editing, timing: Timing | null): Promise<Cluster | undefined> {
  const { cluster, emit } = session
  if (timing === null) {
    emit({ type: 'warning', message: `${cluster.file} was not edited: some round trips could not be measured` })
    return undefined
  }
  const hasTiming = ({ nodes }: Cluster): boolean =>
    nodes
      .map(({ settings }) => timingOf(settings))
      .every(({ heartbeatMs, electionMs }) => heartbeatMs === timing.heartbeatMs && electionMs === timing.electionMs)
  // If the effective values already match, write nothing: spelling out etcd's defaults would only cost a rolling
  // restart.
  if (hasTiming(cluster)) {
    emit({ type: 'note', message: 'nothing to write: the inventory already leads to the recommended timing' })
    return cluster
  }
  const outcome = await changeInventoryFile(session, {
    edit: (source) =>
      withTiming(
        source,
        cluster.nodes.map(({ name }) => name),
        timing,
      ),
    // The instructions for the user, if the file cannot be edited.
    toMake: settingsOf(timing).map(([key, value]) => `set '${key}': '${value}' in settings, for all nodes`),
    // No replaced value needs to be searched for in the rest of the file.
    outdated: [],
    // Checks the cluster that the edited file describes.
    leadsTo: hasTiming,
  })
  // The file could not be edited, as when code computes these settings. A warning has told the user what to change.
  if (outcome.kind === 'computed') return undefined
  emit({ type: 'note', message: `apply the new timing: ${suggest`up`}` })
  return outcome.cluster
}

/**
 * Returns the inventory's source code with this timing. Also edits the nodes that override these settings, because all
 * members need the same values.
 */
export function withTiming(source: string, nodes: readonly string[], timing: Timing): Edited {
  const syntax = syntaxOf(source)
  if ('why' in syntax) return { kind: 'computed', why: syntax.why }
  // The empty path stands for the settings of the whole cluster. Only there is a missing setting added.
  const edits = [[], ...nodes.map((name) => ['nodes', name])].flatMap((parent) =>
    settingsOf(timing).flatMap(([key, to]): InventoryEdit[] => {
      const path = [...parent, 'settings', key]
      const written = whereWritten(syntax.file, path)
      if (written.kind === 'literal') return [{ path, from: valueOf(written.literal), to }]
      return parent.length === 0 ? [{ path, to }] : []
    }),
  )
  return editInventory(source, edits)
}

function settingsOf({ heartbeatMs, electionMs }: Timing): [string, string][] {
  return Object.entries({ 'heartbeat-interval': `${heartbeatMs}ms`, 'election-timeout': `${electionMs}ms` })
}
