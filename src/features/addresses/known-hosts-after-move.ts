import { warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { sshTargetAfterMove, type Move } from '#inventory/move.ts'

/**
 * Warns if known_hosts cannot be written. `change-ip` trusts a host's known key at its new address, but later commands
 * do so only if the key is saved for that address.
 */
export async function checkKnownHosts({ nodes }: Pick<Cluster, 'nodes'>, moves: readonly Move[]): Promise<Problem[]> {
  const { unsavedHostKey } = await import('#host/connect.ts')
  const problems = moves.map(async (move): Promise<Problem[]> => {
    const ssh = nodes.find(({ name }) => name === move.node)?.ssh
    const unsaved = ssh && (await unsavedHostKey(sshTargetAfterMove(ssh, move)))
    if (unsaved === undefined) return []
    const message = `${unsaved.file} cannot be written, so later commands will not know the host key of ${unsaved.name}`
    return [warningOn(move.node, { message, next: `add a line for ${unsaved.name} with the key of its old address` })]
  })
  return (await Promise.all(problems)).flat()
}
