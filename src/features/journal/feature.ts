import type { Feature } from '#session/feature.ts'

/**
 * The journal: all changes of keys between backups, which the hosts save from a watch. The feature `backups` installs
 * its timer, and the commands of `recovery` and `keys` read it.
 */
export const journal: Feature = {
  commands: [],
  status: async () => [(await import('./status.ts')).journalSection],
}
