import type { Feature } from '#session/feature.ts'
import { addSpace } from './cli.ts'

export const space: Feature = {
  commands: [addSpace],
}
