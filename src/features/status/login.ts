import { warningOf } from '#base/errors.ts'
import { lacksLogin } from '#observe/login.ts'
import { reachedHosts } from '#observe/state.ts'
import { etcdAuthProblems } from '#preflight/etcd-auth.ts'
import type { StatusReading } from './reading.ts'

/**
 * Warns of members that accept none of our logins: they are healthy, but cannot be managed. For a member that another
 * tool has set up (`found`), that is expected, and only a note.
 */
export function loginWarnings({ cluster, observed }: StatusReading): StatusReading['warnings'] {
  const refusing = reachedHosts(observed).filter(([, hostState]) => lacksLogin(hostState))
  if (refusing.length === 0) return []
  const severity = refusing.some(([, hostState]) => hostState.found === undefined) ? 'error' : 'note'
  return etcdAuthProblems(cluster, observed).map(({ error }) => ({ ...warningOf(error), severity }))
}
