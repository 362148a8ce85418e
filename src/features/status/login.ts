import { warningOf } from '#base/errors.ts'
import { lacksLogin } from '#observe/login.ts'
import { reachedHosts } from '#observe/state.ts'
import { authProblems } from '#preflight/etcd-auth.ts'
import type { StatusReading } from './reading.ts'

/** Members that accept no login are healthy, but cannot be managed. Before an adoption, that is to be expected. */
export function loginWarnings({ cluster, observed }: StatusReading): StatusReading['warnings'] {
  const refusing = reachedHosts(observed).filter(([, on]) => lacksLogin(on))
  if (refusing.length === 0) return []
  const severity = refusing.some(([, on]) => on.found === undefined) ? 'error' : 'note'
  return authProblems(cluster, observed).map(({ error }) => ({ ...warningOf(error), severity }))
}
