import { suggest } from '#base/suggest.ts'
import { checkNodeIsNoUser } from '#features/auth/api.ts'
import { isAt } from '#observe/match-members.ts'
import { newNodes } from '#observe/new-nodes.ts'
import { unlistedMembers } from '#preflight/members/unlisted.ts'
import { snapshotNote, type FindNeeded } from '#session/operation/for-edit.ts'
import { beginOperation } from '#session/operation/record.ts'
import { checkNewMember } from './add.ts'
import { readPendingCleanups } from './pending-cleanup.ts'

/** One `member add` for each new node of the inventory. */
export const neededAdditions: FindNeeded = ({ cluster }, observed) =>
  newNodes(cluster, observed).map(({ name }) => ({
    record: beginOperation({ name: 'member add', args: { node: name }, finish: suggest`member add ${name}` }),
    notes: [],
    check: (session, current) => [
      ...checkNodeIsNoUser(session.cluster, name),
      ...checkNewMember(session.cluster, name, current),
    ],
  }))

/**
 * One `member remove` for each member whose node was deleted from the inventory. A member that `pki/` does not know was
 * never in this controller's inventory: somebody else has added it, so no edit asks for its removal.
 */
export const neededRemovals: FindNeeded = async (session, observed) => {
  const { cluster } = session
  const recordedHosts = (await readPendingCleanups(session)).map(({ node }) => node)
  return unlistedMembers(cluster, observed).flatMap((member) => {
    const host = recordedHosts.find(
      (node) => node.guessed !== true && node.name === member.name && isAt(cluster, node, member),
    )
    if (host === undefined) return []
    const args = { node: host.name, id: member.id, host }
    return {
      record: beginOperation({ name: 'member remove', args, finish: suggest`member remove ${host.name}` }),
      notes: [`${host.name} leaves the cluster permanently, as the inventory no longer has it`, snapshotNote],
    }
  })
}
