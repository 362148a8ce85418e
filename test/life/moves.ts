import type { Move } from './move.ts'
import { certificateMoves } from './moves/certificates.ts'
import { clusterMoves } from './moves/cluster.ts'
import { dataMoves } from './moves/data.ts'
import { teamMoves } from './moves/team.ts'

export const moves: readonly Move[] = [...clusterMoves, ...certificateMoves, ...dataMoves, ...teamMoves]

/** Commands that change something and still are in no move, and the reason for each. */
export const exempt: Readonly<Record<string, string>> = {
  'tls enable': 'the cluster has TLS from its first day, and no command turns it off',
  'tls isolate-peers': 'with users, the peer port is isolated from the first day, and no command opens it',
  'adopt --convert': 'it needs a cluster of another tool',
  'adopt --revert': 'it needs a cluster of another tool',
}
