import type { Feature } from '#session/feature.ts'
import { addCheck } from './cli.ts'

export const check: Feature = {
  commands: [addCheck],
}
