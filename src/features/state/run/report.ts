import { warningOf, type DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Emit } from '#engine/events.ts'
import type { StateEntry } from '../history.ts'
import type { StateIdsByHost } from '../sync/survey.ts'

export function reportStored(emit: Emit, nodes: readonly string[], holdings: StateIdsByHost, { id }: StateEntry): void {
  const holders = nodes.filter((name) => holdings.get(name) === id)
  emit({ type: 'note', message: `stored the shared state on ${holders.join(', ')}`, stateChanged: true })
  if (holders.length > nodes.length / 2) return
  emit({
    type: 'warning',
    code: 'state-minority',
    message: `only ${holders.length} of ${nodes.length} hosts have the newest shared state, so another controller may not find it`,
    next: [`when the others are back: ${suggest`up`}`],
  })
}

export function warnOfObstacle({ emit }: { emit: Emit }, error: DeployError): void {
  const { message, next, ...rest } = warningOf(error)
  const lines = error.answered?.split('\n') ?? []
  const caution =
    "until then, pki/ may lack a revocation, and a colleague's change of the inventory may look like drift"
  emit({
    type: 'warning',
    ...rest,
    message: `only the local pki/ is used: ${message}`,
    next: [...lines, ...next, caution],
  })
}
