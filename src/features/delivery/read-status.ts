import { DeployError } from '#base/errors.ts'
import { daysLeft, isDue } from '#pki/reissue.ts'
import type { MachineContext } from '#session/machines.ts'
import { compareDeliveries, notRevoked } from './compare.ts'
import { readDeliveries, type DeliveryReading } from './read.ts'
import type { UnjudgedDelivery } from './status.ts'

/** Reads the client certificates on their machines, and compares them with `pki/` if this controller has it. */
export async function deliveriesStatus(context: MachineContext): Promise<UnjudgedDelivery[]> {
  const { deliveries = [] } = context.cluster
  const store = await context.state.openPki().catch(() => undefined)
  const withShortTimeouts = notRevoked(deliveries, store).map(({ machine, ...delivery }) => {
    const timeouts = { ...machine.timeouts, commandMs: Math.min(maxCommandMs, machine.timeouts.commandMs) }
    return { ...delivery, machine: { ...machine, timeouts } }
  })
  // Show no progress for these machines, as that of the members is shown at the same time.
  const readings = await readDeliveries({ ...context, emit: () => {} }, withShortTimeouts)
  return readings.map((reading) => {
    const plan = store && compareDeliveries([reading], store)
    // A machine that was read is in `unread` only if the client is not installed there.
    const waiting = reading.observed instanceof DeployError ? undefined : plan?.unread[0]
    const obstacle = plan?.refused[0] ?? waiting
    return {
      ...certificateOf(reading, new Date()),
      differs: obstacle?.message ?? plan?.changes[0]?.why ?? null,
      ...(obstacle && { next: obstacle.next }),
    }
  })
}

/** A machine that hangs must not delay the status of the cluster for long. */
const maxCommandMs = 8000

function certificateOf({ delivery, observed }: DeliveryReading, now: Date): Omit<UnjudgedDelivery, 'differs'> {
  const { client, machine, directory } = delivery
  const none = { client, host: machine.name, directory, notSeen: null, notAfter: null, daysLeft: null, due: false }
  if (observed instanceof DeployError) return { ...none, notSeen: observed.message }
  const installed = observed.files.get(`${client}.crt`)?.certificates[0]
  if (installed === undefined) return none
  return {
    ...none,
    notAfter: installed.notAfter.toISOString(),
    daysLeft: daysLeft(installed, now),
    due: isDue(installed, now),
    dueByLifetime: isDue(installed, now, true),
  }
}
