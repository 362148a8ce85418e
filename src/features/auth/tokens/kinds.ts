import { reachedHosts, type ObservedState } from '#observe/state.ts'

/** The running members that sign their tokens (JWT), and those with etcd's simple tokens. */
export function tokenKinds(observed: ObservedState): { signed: string[]; simple: string[] } {
  const kinds = { signed: [] as string[], simple: [] as string[] }
  // `found` is set for a member that another tool has set up.
  for (const [host, { process, found }] of reachedHosts(observed))
    if (found === undefined && process !== undefined)
      kinds[process.environment['ETCD_AUTH_TOKEN']?.startsWith('jwt') === true ? 'signed' : 'simple'].push(host)
  return kinds
}

/**
 * A member that uses JWT puts no random prefix into the raft entry of a login. Members without JWT therefore build
 * their token from the raft index alone.
 */
export const guessableTokens = 'accept tokens that a client can guess, for every login at a member with signed tokens'
