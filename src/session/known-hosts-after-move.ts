import { accessSync, constants, existsSync } from 'node:fs'

import { warningOn, type Problem } from '../engine/problem.ts'
import { expandHome } from '../host/home.ts'
import { lookUp } from '../host/known-hosts/host-key.ts'
import type { Cluster } from '../inventory/model.ts'
import { placeAfter, type Move } from '../inventory/move.ts'

/** This command trusts the key of a host's old address at its new one. Later commands do so only if the key could be saved. */
export async function checkKnownHosts({ nodes }: Pick<Cluster, 'nodes'>, moves: readonly Move[]): Promise<Problem[]> {
  const problems = moves.map(async (move): Promise<Problem[]> => {
    const ssh = nodes.find(({ name }) => name === move.node)?.ssh
    const place = ssh && placeAfter(ssh, move)
    const [file] = place?.knownHosts.map(expandHome) ?? []
    if (place === undefined || file === undefined || !isReadOnly(file)) return []
    const { name, lines, portless } = await lookUp(place)
    if (lines.length + portless.length > 0) return []
    const message = `${file} cannot be written, so later commands will not know the host key of ${name}`
    return [warningOn(move.node, { message, next: `add a line for ${name} with the key of its old address` })]
  })
  return (await Promise.all(problems)).flat()
}

function isReadOnly(file: string): boolean {
  try {
    accessSync(file, constants.W_OK)
    return false
  } catch {
    return existsSync(file)
  }
}
