import type { Feature } from '#session/feature.ts'
import { addDiagnose } from './cli.ts'

export const diagnose: Feature = {
  commands: [addDiagnose],
}
