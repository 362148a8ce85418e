import { suggest } from '#base/suggest.ts'
import { hasQuorum } from '#observe/members.ts'
import { snapshotNote, type FindNeeded } from '#session/operation/for-edit.ts'
import { beginOperation } from '#session/operation/record.ts'
import { checkMoves } from './check-moves.ts'
import { movesInInventory } from './command.ts'
import { operationName } from './operation-name.ts'
import { clusterWithMoves } from './stages.ts'

/** The `change-ip` that an edited peer address or port needs. `up` applies the other edits of endpoints. */
export const neededAddressChange: FindNeeded = ({ cluster }, observed) => {
  const moves = movesInInventory(cluster, observed)
  const movesPeer = moves.some(
    ({ from, to }) => from.peer.address !== to.peer.address || from.peer.port !== to.peer.port,
  )
  // Without quorum, the command is a recovery, whose course depends on the hosts' firewalls.
  if (!movesPeer || !hasQuorum(clusterWithMoves(cluster, moves), observed)) return []
  return [
    {
      record: beginOperation({ name: operationName, args: { moves }, finish: suggest`change-ip` }),
      notes: [snapshotNote],
      check: (session, current) => checkMoves(session.cluster, moves, current),
    },
  ]
}
