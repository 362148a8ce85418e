import type { Feature } from '#session/feature.ts'
import { addKeys } from './cli.ts'

export const keys: Feature = {
  commands: [addKeys],
}
