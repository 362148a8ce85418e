import type { Session } from '#session/session.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'

/** Makes etcd's users and roles match `auth` in the inventory, and turns authentication on in a new cluster. */
export const usersAndRoles: FollowUp = {
  check: async (session) => (await load(session))?.check?.(session),
  plan: async (session, ...rest) => (await load(session))?.plan?.(session, ...rest) ?? [],
  apply: async (session, ...rest) => (await load(session))?.apply(session, ...rest),
}

/** All members have the same users, so a run with `--on` must not change them. */
async function load({ cluster: { auth }, on }: Session): Promise<FollowUp | undefined> {
  return auth === undefined || on !== undefined ? undefined : (await import('./up.ts')).usersInUp(auth)
}
