import { refusedError } from '#base/errors.ts'
import { editInventoryFile } from '#editing/edit.ts'
import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import { freeMetricsPort } from '#inventory/network/metrics-port.ts'
import type { LocalSession } from '#session/local-session.ts'

/** Adds `metricsPort` to the inventory with the user's consent, and returns the edited cluster. */
export async function addMetricsPort({ cluster, ask, printNote }: LocalSession): Promise<Cluster> {
  const port = freeMetricsPort(cluster)
  printNote(
    `a key for the client port would also open the data, so Prometheus gets a port of its own: ${port} shows only metrics and health, without TLS, to all who can reach it`,
  )
  const emit: Emit = (event) => {
    if (event.type !== 'note' && event.type !== 'warning') return
    printNote(event.message)
    if (event.type === 'note' && event.diff !== undefined) process.stderr.write(`${event.diff.trimEnd()}\n`)
  }
  const outcome = await editInventoryFile({ cluster, ask, emit }, [{ path: ['metricsPort'], to: port }], {
    leadsTo: ({ metricsPort }) => metricsPort === port,
  })
  if (outcome.kind === 'edited') return outcome.cluster
  throw refusedError({
    code: 'metrics-port-needed',
    message: 'nothing was written: the members have no metrics port',
    next: `add metricsPort: ${port} to the inventory, and run this command again`,
  })
}
