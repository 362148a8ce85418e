import type { Session } from '#session/session.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'

/** Makes etcd's users and roles match `auth` in the inventory, and turns authentication on in a new cluster. */
export const usersAndRoles: FollowUp = {
  check: async (session) => (await load(session))?.check?.(session),
  confirm: async (session, observed) =>
    session.cluster.auth && (await import('./up.ts')).confirmUsers(session.cluster.auth, session, observed),
  plan: async (session, ...rest) => (await load(session))?.plan?.(session, ...rest) ?? [],
  apply: async (session, ...rest) => (await load(session))?.apply(session, ...rest),
}

/** Loads the code for users and roles. A run with `--on` skips it, as users belong to the whole cluster. */
async function load({ cluster: { auth }, on }: Session): Promise<FollowUp | undefined> {
  return auth === undefined || on !== undefined ? undefined : (await import('./up.ts')).usersInUp(auth)
}
