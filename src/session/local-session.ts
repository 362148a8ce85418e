import { usageError, type ExitCode } from '../base/errors.ts'
import type { Cluster, RevealSecret } from '../inventory/model.ts'
import type { PkiStore } from '../pki/store.ts'
import { createAsk, type AskPerson } from '../ui/ask.ts'
import { colorsOf, type Colors } from '../ui/colors.ts'
import { cleanLine } from '../ui/text.ts'
import { givenFlags, type CommonOptions } from './options.ts'
import { secretReader } from './secrets.ts'
import { toExitCode } from './print-error.ts'
import type { StoredState } from '../state/state.ts'
import { loadCluster } from './load-cluster.ts'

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

export function withLocalSession(
  options: CommonOptions,
  work: (session: LocalSession) => Promise<ExitCode>,
): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const colors = await colorsOf('stderr')
    const { signal } = new AbortController()
    const ask = createAsk({ given: givenFlags(options), signal, aside: (question) => question() })
    const reveal = secretReader(ask)
    const printNote = (line: string): void => void process.stderr.write(`${cleanLine(line)}\n`)
    const { cluster, state } = await loadCluster(options.inventory, reveal, { connects: false })
    for (const warning of cluster.warnings) printNote(`${colors.yellow('!')} ${warning}`)
    const store = await state.openPkiToSign()
    return work({ cluster, state, ask, reveal, printNote, store, colors })
  })
}

export function needStore({ store, cluster }: Pick<LocalSession, 'store' | 'cluster'>): PkiStore {
  if (store !== undefined) return store
  throw usageError(
    `${cluster.name} has no certificates yet in ${cluster.pki.dir}`,
    'create a CA with etcd-deploy up, or import one with etcd-deploy certs import-ca',
  )
}
