import { z } from 'zod'

import { storedFile } from '#login/stored-file.ts'

export const storedTokenKey = storedFile(
  'token-key.json',
  z.object({
    /** The cluster token of the cluster that it was made for. */
    cluster: z.string(),
    pem: z.string(),
    /** The IDs of the keys that it replaces. */
    earlier: z.array(z.string()),
  }),
)

export const storedState = storedFile(
  'state.json',
  z.object({
    /** The cluster token of a new cluster whose first `up` has not yet turned authentication on. */
    newCluster: z.string().optional(),
    /**
     * The cluster in which `passwords` were set. A restored cluster has another ID, and the passwords of its snapshot.
     */
    clusterId: z.string().optional(),
    /**
     * The revision of the users after the last change with authentication on. A member with a lower one is outdated.
     */
    lastChange: z.object({ clusterId: z.string().regex(/^\d*$/), revision: z.number() }).optional(),
    /** Whether authentication was on when it was last read or switched. An older release that writes drops this key. */
    isOn: z.boolean().optional(),
    /** The users whose password was changed, or that were deleted, in the last day. Their clients may be locked out. */
    endedLogins: z.array(z.object({ user: z.string(), at: z.string() })).optional(),
    /** The users that the last restore has left without a password, and that have got none since. */
    lockedByRestore: z.array(z.string()).optional(),
    /**
     * The salted hashes of the passwords that were set. A hash is empty while its password is being changed. From
     * `revision` on, the users of the cluster have this password.
     */
    passwords: z.array(z.object({ user: z.string(), hash: z.string(), revision: z.number().optional() })).optional(),
    /** The hashes of groups of these passwords. They only save time, so an older release may drop them. */
    passwordGroups: z.array(z.string()).optional(),
  }),
)
