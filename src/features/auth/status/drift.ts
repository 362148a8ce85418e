import type { AuthComparison } from '../users/compare.ts'

export interface AuthDrift {
  /** What `up` would change in etcd. */
  differences: { what: string; why: string }[]
  /** What could not be compared with the inventory, such as a password that is not at hand. */
  notChecked: { what: string; why: string }[]
}

export function driftOf({ currentAuth, differences, unusable }: AuthComparison): AuthDrift {
  const absent = unusable.filter(({ user }) => !currentAuth.users.has(user))
  return {
    differences: [
      ...differences.filter(({ kind }) => kind !== 'password-check').map(({ what, why }) => ({ what, why })),
      ...absent.map(({ user }) => ({ what: `create the user ${user}`, why: 'missing' })),
    ],
    notChecked: [
      ...unusable.map(({ user, error }) => ({ what: `the password of ${user}`, why: error.message })),
      ...differences.flatMap((each) =>
        each.kind === 'password-check'
          ? [{ what: `the password of ${each.user}`, why: `${each.why}; up checks it` }]
          : [],
      ),
    ],
  }
}
