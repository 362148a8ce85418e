import type { Feature } from '#session/feature.ts'

/** Each command that issues certificates for clients delivers them afterwards. */
export const delivery: Feature = {
  commands: [],
  status: async () => [(await import('./status.ts')).deliveriesSection],
}
