import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { suggestingFor } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import { attempts } from '#host/attempts.ts'
import { loadInventory } from '#inventory/load.ts'
import type { Cluster } from '#inventory/model.ts'
import type { Connecting } from '#session/connect.ts'
import { withDialog } from '#session/dialog.ts'
import { machineContext } from '#session/machines.ts'
import { withFetched } from '#session/open.ts'
import type { CommonOptions } from '#session/options.ts'
import { wordFailure } from '#session/print-error.ts'
import { notesAsWarnings } from '#session/sharing.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { errorJson } from '#ui/errors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { jsonText, type ErrorLine } from '#ui/json.ts'
import { openRenderer } from '#ui/renderer.ts'
import { withDataComparison } from './deep.ts'
import { statusOf } from './evaluate.ts'
import type { ClusterStatus } from './model.ts'
import { readStatus } from './read.ts'
import { loadSections, readMachines } from './sections.ts'
import { clustersText, type ClusterAnswer } from './text/clusters-text.ts'

/** More parallel logins would only slow each other down, because they use the CPU of the controller. */
const clustersAtOnce = 8

/**
 * `status` for several inventory files: prints one line for each cluster, also if some cannot be read. It returns the
 * exit code and never throws.
 */
export async function statusOfSeveral(
  files: readonly string[],
  options: CommonOptions & { metrics?: true },
): Promise<ExitCode> {
  const { stdout } = process
  const renderer = await openRenderer('plain', options.verbose)
  const answers: ClusterAnswer[] = []
  // `withDialog` provides the prompts for logins, and a signal that aborts if the user interrupts the command.
  const signal = await withDialog(options, async ({ ask, reveal, signal: dialogSignal }) => {
    const connecting = { command: 'status', options, ask, reveal, signal: dialogSignal, attempts: attempts() }
    // The workers share this iterator, so each file is read by exactly one of them.
    const waiting = files.entries()
    const worker = async (): Promise<void> => {
      for (const [index, file] of waiting)
        answers[index] = await suggestingFor(file, () => statusIn(file, connecting, renderer.emit)).then(
          (status): ClusterAnswer => ({ inventory: file, status }),
          (error: unknown): ClusterAnswer => ({ inventory: file, error: errorJson(error) }),
        )
    }
    await Promise.all(Array.from({ length: clustersAtOnce }, worker))
    return dialogSignal
  })
  if (signal.aborted) {
    // Print the interruption instead of partial results.
    await wordFailure(signal.reason)
    return exitCode.interrupted
  }
  if (options.metrics === true) return (await import('./metrics.ts')).printMetricsOfSeveral(answers)
  if (options.json === true) stdout.write(answers.map(jsonOf).join(''))
  else {
    const colors = await loadColorsFor('stdout')
    const text = clustersText(answers, { colors, columns: stdout.columns ?? 100 }, await loadSections())
    stdout.write(`${fit(text, columnsOf(stdout))}\n`)
  }
  // The worst result decides: 1 (broken or not read), then 4 (needs attention), then 0.
  const codes = answers.map((answer) => ('status' in answer ? answer.status.exitCode : exitCode.failed))
  return codes.includes(exitCode.failed) ? exitCode.failed : codes.includes(exitCode.differs) ? exitCode.differs : 0
}

async function statusIn(file: string, connecting: Omit<Connecting, 'emit'>, emitAll: Emit): Promise<ClusterStatus> {
  const { signal } = connecting
  signal.throwIfAborted()
  const inventoryCluster = await loadInventory(file)
  const emit = ofCluster(inventoryCluster, emitAll)
  // Administrators can share `pki/` and the inventory through a copy on the hosts. `withFetched` connects, and fetches
  // that copy if it is newer. Its notes become warnings, as `emit` drops all other messages.
  return withFetched(
    inventoryCluster,
    { ...connecting, emit: notesAsWarnings(emit) },
    async ({ cluster, state, connections }) => {
      const context = { cluster, state, connections, emit, signal }
      const reading = await readStatus(context, () => readMachines(machineContext({ ...connecting, ...context })))
      return statusOf(await withDataComparison(context, connecting.options, reading), await loadSections())
    },
  )
}

/** Adds the cluster to the host names, which may be the same in several clusters, and drops progress events. */
function ofCluster({ name }: Cluster, emit: Emit): Emit {
  return (event) => {
    if (event.type !== 'warning' && event.type !== 'command') return
    emit({ ...event, host: event.host === undefined ? name : `${name}/${event.host}` })
  }
}

function jsonOf(answer: ClusterAnswer): string {
  const { inventory } = answer
  const line: ClusterStatus | ErrorLine =
    'status' in answer
      ? { ...answer.status, inventory }
      : { v: 1, time: new Date().toISOString(), type: 'error', error: answer.error, inventory }
  return `${jsonText(line)}\n`
}

/** Refuses the options that cannot be combined with several inventories. */
export function refuseSeveral({ inventory, watch }: CommonOptions & { watch?: string | true }): void {
  if (inventory === undefined && watch === undefined) return
  throw usageError(
    watch === undefined ? 'inventories are given both as arguments and with -i' : '--watch can show only one cluster',
    watch === undefined ? 'give all of them as arguments' : 'give one inventory, or remove --watch',
  )
}
