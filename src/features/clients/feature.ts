import type { Feature } from '../../session/feature.ts'
import { addEndpoints } from './cli.ts'

export const clients: Feature = {
  commands: [addEndpoints],
}
