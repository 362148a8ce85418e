import { refusedError } from '#base/errors.ts'
import { placementLosses, placementText, zonesGivenUp } from '#etcd/zones.ts'
import type { Cluster } from '#inventory/model.ts'
import type { PlacedNode } from '#inventory/zones.ts'
import { voters } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import { confirmedOr } from './confirm.ts'
import type { Session } from './session.ts'

/** The present voters with the zones of their nodes. */
export function placedVoters(cluster: Cluster, observed: ObservedState): PlacedNode[] {
  return voters(cluster, observed).map(({ name }) => cluster.nodes.find((node) => node.name === name) ?? { name })
}

/**
 * Says which loss of a zone the cluster survives with the voters `after`. If `before` is given, and survives a loss that
 * `after` does not, it asks instead. Does nothing for an inventory without zones.
 */
export async function announceZones(
  { emit, ask }: Pick<Session, 'emit' | 'ask'>,
  after: readonly PlacedNode[],
  before?: readonly PlacedNode[],
): Promise<void> {
  if (after.every(({ zone }) => zone === undefined)) return
  const message = `afterwards, the cluster ${placementText(after)}`
  const givenUp = before === undefined ? [] : zonesGivenUp(placementLosses(before), placementLosses(after))
  if (givenUp.length > 0)
    await confirmedOr(
      ask,
      { question: `${message}. Continue?`, flag: '--yes' },
      refusedError({
        code: 'zone-at-risk',
        message,
        tried: 'count the voters of each zone',
        answered: `now it ${placementText(before ?? [])}`,
        next: ['choose other nodes, or name all of them in one command', 'or accept that with --yes'],
      }),
    )
  // With `--yes`, the user has not seen the question.
  emit({ type: 'note', message })
}
