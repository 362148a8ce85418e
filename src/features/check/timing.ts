import { suggest } from '#base/suggest.ts'
import { changeInventoryFile, type Editing } from '#editing/edit.ts'
import { timingOf } from '#etcd/settings/setting-rules.ts'
import type { Cluster } from '#inventory/model.ts'
import { editInventory, type Edited, type InventoryEdit } from '#inventory/source/edit.ts'
import { valueOf, whereWritten } from '#inventory/source/find-value.ts'
import { syntaxOf } from '#inventory/source/syntax.ts'
import type { Timing } from './model.ts'

/**
 * etcd wants a heartbeat of about one round trip, and an election timeout of ten, up to 50 s. Less than its defaults
 * would leave no time for the disk. Steps of 50 ms give the same answer at the next measurement.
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
  const leadsTo = ({ nodes }: Cluster): boolean =>
    nodes
      .map(({ settings }) => timingOf(settings))
      .every(({ heartbeatMs, electionMs }) => heartbeatMs === timing.heartbeatMs && electionMs === timing.electionMs)
  // Writing etcd's defaults would only cost a rolling restart.
  if (leadsTo(cluster)) {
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
    toMake: settingsOf(timing).map(([key, value]) => `set '${key}': '${value}' in settings, for all nodes`),
    outdated: [],
    leadsTo,
  })
  if (outcome.kind === 'computed') return undefined
  emit({ type: 'note', message: `apply the new timing: ${suggest`up`}` })
  return outcome.cluster
}

/** Also edits nodes with their own values, because all members need the same. */
export function withTiming(source: string, nodes: readonly string[], timing: Timing): Edited {
  const syntax = syntaxOf(source)
  if ('why' in syntax) return { kind: 'computed', why: syntax.why }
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
