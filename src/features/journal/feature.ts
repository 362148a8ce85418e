import type { Feature } from '#session/feature.ts'

/** The backups install its timer, and the commands of `recovery` and `keys` read it. */
export const journal: Feature = {
  commands: [],
  status: async () => [(await import('./status.ts')).journalSection],
}
