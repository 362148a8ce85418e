import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { NodeName } from '#inventory/model.ts'
import { warnOfV2Keys } from '#observe/data/v2-keys.ts'
import type { ObservedState } from '#observe/state.ts'
import { confirmQuorumImpact, notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { hostNotes } from '../obstacles/host-obstacles.ts'
import type { AdoptedCa } from '../survey/found-cas.ts'

interface Conversion {
  /** The members to convert. */
  open: readonly NodeName[]
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>
  cas: readonly AdoptedCa[]
  observed: ObservedState
}

/** Prints what a conversion means for the hosts and their clients, and asks. */
export async function confirmConversion(
  session: Session,
  options: ChangeOptions,
  { open: pendingNodes, etcds, cas, observed }: Conversion,
): Promise<void> {
  const { cluster, emit, ask } = session
  warnOfV2Keys(session, observed)
  for (const message of hostNotes(etcds)) emit({ type: 'note', message })
  const keys = cas.flatMap(({ at, given: key }) => (at === undefined || key ? [] : [`${at.key} on ${at.name}`]))
  const which = keys.length > 1 ? 'keys of its CAs' : 'key of its CA'
  const copies = keys.length === 0 ? '' : `, and copy the ${which} (${keys.join(', ')}) to ${cluster.pki.dir}`
  const question = `Convert ${pendingNodes.join(', ')}, one member after the other, with the same data${copies}?`
  if ([...etcds.values()].some(({ starter }) => starter.kind === 'manifest'))
    emit({
      type: 'note',
      message: 'each kube-apiserver is without its store while the member of its host is converted, for up to a minute',
    })
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
  await confirmQuorumImpact(session, options, { names: pendingNodes, why: 'to convert it' }, observed)
}
