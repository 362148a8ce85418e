import { DeployError } from '#base/errors.ts'
import { daysLeft, isDue } from '#pki/reissue.ts'
import type { MachineContext } from '#session/machines.ts'
import { compareDeliveries, notRevoked } from './compare.ts'
import { readDeliveries, type DeliveryReading } from './read.ts'
import type { FoundDelivery } from './status.ts'

/** Reads the client certificates on their machines, and compares them with `pki/` if this controller has it. */
export async function deliveriesStatus(context: MachineContext): Promise<FoundDelivery[]> {
  const { deliveries = [] } = context.cluster
  const store = await context.state.openPki().catch(() => undefined)
  const hurried = notRevoked(deliveries, store).map(({ machine, ...delivery }) => {
    const timeouts = { ...machine.timeouts, commandMs: Math.min(longestMs, machine.timeouts.commandMs) }
    return { ...delivery, machine: { ...machine, timeouts } }
  })
  // The members are read at the same time, and only their progress is shown.
  const readings = await readDeliveries({ ...context, emit: () => {} }, hurried)
  return readings.map((reading) => {
    const plan = store && compareDeliveries([reading], store)
    return {
      ...certificateOf(reading, new Date()),
      differs: plan?.refused[0]?.message ?? plan?.changes[0]?.why ?? null,
    }
  })
}

/** A machine that hangs must not delay the status of the cluster for long. */
const longestMs = 8000

function certificateOf({ delivery, observed }: DeliveryReading, now: Date): Omit<FoundDelivery, 'differs'> {
  const { client, machine, directory } = delivery
  const none = { client, host: machine.name, directory, notSeen: null, notAfter: null, daysLeft: null, due: false }
  if (observed instanceof DeployError) return { ...none, notSeen: observed.message }
  const found = observed.files.get(`${client}.crt`)?.certificates[0]
  if (found === undefined) return none
  return {
    ...none,
    notAfter: found.notAfter.toISOString(),
    daysLeft: daysLeft(found, now),
    due: isDue(found, now),
    dueByLifetime: isDue(found, now, true),
  }
}
