import type { Feature } from '#session/feature.ts'
import { addStatus } from './cli.ts'

export const status: Feature = {
  commands: [addStatus],
}
