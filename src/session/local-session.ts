import { usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Cluster, RevealSecret } from '#inventory/model.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StoredState } from '#state/state.ts'
import type { AskPerson } from '#ui/ask.ts'
import { loadColorsFor, type Colors } from '#ui/colors.ts'
import { printFitted } from '#ui/fit.ts'
import { adviceOf } from '#ui/phrases.ts'
import { remarkLine } from '#ui/text.ts'
import { openDialog } from './dialog.ts'
import { openLocalCluster, type LocalCluster } from './load-cluster.ts'
import type { CommonOptions } from './options.ts'
import { toExitCode } from './print-error.ts'

/** A running command that needs the inventory and `pki/`, but no connection to a host. */
export interface LocalSession {
  cluster: Cluster
  state: StoredState
  ask: AskPerson
  reveal: RevealSecret
  /** Prints a line on stderr, as stdout is for the result. */
  printNote(line: string): void
  /** The contents of `pki/`, if the cluster has it already. */
  store: PkiStore | undefined
  colors: Colors
}

/**
 * If the inventory has `state`, the hosts keep a shared copy of `pki/` for all administrators. This says how a local
 * command uses that copy, for which it must connect after all. Each string is the command's name.
 */
interface WithSharedState {
  /** The command changes `pki/`. The session fetches a newer state, holds the locks, and stores the result. */
  changes?: string
  /** Returns whether this run will change `pki/`. If not, the command does not connect. */
  changesIf?: (cluster: Cluster, store: PkiStore | undefined) => boolean
  /** The command only reads `pki/`. The session fetches a newer state first. */
  fetches?: string
}

/** Loads the inventory and `pki/`, and runs `work`. Prints any error, and returns the exit code. */
export function withLocalSession(
  { changes, changesIf, fetches, ...options }: CommonOptions & WithSharedState,
  work: (session: LocalSession) => Promise<ExitCode>,
): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const colors = await loadColorsFor('stderr')
    const { ask, reveal, signal, stopListening } = openDialog(options)
    // Local work has nothing to clean up after Ctrl-C.
    stopListening()
    const printNote = (line: string): void => printFitted(remarkLine(line))
    const inventoryCluster = await loadInventory(options.inventory, { connects: false })
    if (inventoryCluster.state !== undefined && changes !== undefined) {
      const { cluster, state } = await openLocalCluster(inventoryCluster, changes, reveal)
      if (changesIf?.(cluster, await state.openPki()) !== false)
        return (await import('./connected-local.ts')).changingSharedState({ colors }, changes, options, work)
    }
    const emit: Emit = (event) => {
      if (event.type === 'note' || event.type === 'warning') printNote(event.message)
      for (const line of adviceOf(event)) printFitted(line)
    }
    const fetchFirst = async (command: string): Promise<LocalCluster> => {
      const { withFetched } = await import('./open.ts')
      return withFetched(inventoryCluster, { command, options, emit, ask, reveal, signal }, async (opened) => opened)
    }
    const { cluster, state } = await (inventoryCluster.state !== undefined && fetches !== undefined
      ? fetchFirst(fetches)
      : openLocalCluster(inventoryCluster, undefined, reveal, emit))
    return work({ cluster, state, ask, reveal, printNote, colors, store: await state.openPkiToSign() })
  })
}

export function needStore({ store, cluster }: Pick<LocalSession, 'store' | 'cluster'>): PkiStore {
  if (store !== undefined) return store
  throw usageError(
    `${cluster.name} has no certificates yet in ${cluster.pki.dir}`,
    `create a CA with ${suggest`up`}, or import one with ${suggest`certs import-ca`}`,
  )
}
