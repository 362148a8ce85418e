import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { clientPrograms, type ProgramName } from '#etcd/client-programs.ts'
import { isSince } from '#etcd/releases/flags.ts'
import { statusNeedsRoot, statusOpenSince, morePermissionChecksSince } from '#etcd/releases/root-calls.ts'
import type { Auth, AuthUser } from '#inventory/model.ts'
import { usersOfProgram } from '#inventory/program-users.ts'

/** Warns of the declared users whose programs work with the release `from`, but may not with `to`. */
export function lockoutProblems(auth: Auth | undefined, from: string, to: string): Problem[] {
  if (auth === undefined) return []
  return lockouts.flatMap(({ affects, programs, spares, what, next }) => {
    if (affects(from) || !affects(to)) return []
    const meant = programs.flatMap((name) => usersOfProgram(auth, clientPrograms[name]))
    const users = [...new Set(meant.filter(([, user]) => spares?.(user) !== true).map(([name]) => name))]
    if (users.length === 0) return []
    const message = `with authentication on, etcd ${to} can lock out the user ${users.join(' and ')}: ${what}`
    return [{ error: new DeployError({ code: 'release-locks-out', message, next: next() }), warning: true }]
  })
}

interface Lockout {
  /** Whether this release of etcd has the stricter behaviour. */
  affects: (version: string) => boolean
  programs: readonly ProgramName[]
  /** Whether this user keeps working nevertheless. */
  spares?(user: AuthUser): boolean
  what: string
  next: () => string
}

const isStricter = (version: string): boolean => isSince(morePermissionChecksSince, version)

const lockouts: readonly Lockout[] = [
  {
    affects: isStricter,
    programs: ['patroni'],
    what: 'the member list needs a login, which Patroni sends only from 4.1.1 on (patroni/patroni#3573)',
    next: () => 'before the upgrade of etcd, make sure that every Patroni is 4.1.1 or later',
  },
  {
    affects: isStricter,
    programs: ['kube-apiserver', 'kubeadm', 'k3s'],
    spares: ({ roles }) => roles.includes('root'),
    what: 'a compaction needs the role root, and without compactions by kube-apiserver the database fills up',
    next: () => `before the upgrade of etcd, add 'root' to its roles in the inventory, and run ${suggest`up`}`,
  },
  {
    affects: statusNeedsRoot,
    programs: ['cilium'],
    spares: ({ roles }) => roles.includes('root'),
    what: 'Cilium asks for the status of members, which needs the role root',
    next: () =>
      `choose ${statusOpenSince.join(', ')} or later; or first add 'root' to its roles in the inventory, and run ${suggest`up`}`,
  },
]
