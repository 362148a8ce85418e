import { suggest } from '#base/suggest.ts'
import type { Session } from '#session/session.ts'
import { whyScheduleIsNeeded } from './needs-schedule.ts'

/**
 * If this run has bootstrapped the cluster, prints when its certificates expire, and the schedule that short ones need.
 */
export async function noteOfRenewal({ cluster, state, emit, changed }: Session): Promise<void> {
  const store = cluster.tls.mode === 'off' || changed.size === 0 ? undefined : await state.openPki()
  if (store?.records.formed === undefined || Date.parse(store.records.formed.formedAt) < performance.timeOrigin) return
  const expiries = store.issued
    .filter(({ kind }) => kind !== 'client')
    .flatMap(({ name, kind }) => store.leaf(name, kind)?.certificate.notAfter.toISOString() ?? [])
  const [first] = expiries.toSorted()
  if (first === undefined) return
  emit({ type: 'note', message: `the certificates expire on ${first.slice(0, 10)}` })
  if (whyScheduleIsNeeded(cluster) === undefined) return
  emit({
    type: 'note',
    message: `to renew them automatically, run: ${suggest`maintain --install`}`,
  })
}
