import type { Feature } from '#session/feature.ts'

/** This feature has no command of its own: each command that issues client certificates delivers them afterwards. */
export const delivery: Feature = {
  commands: [],
  status: async () => [(await import('./status.ts')).deliveriesSection],
}
