import type { Feature } from '#session/feature.ts'
import { addHistory } from './cli.ts'

export const history: Feature = {
  commands: [addHistory],
  recordRun: async (run) => (await import('./recorder.ts')).historyRecorder(run, process.argv.slice(2)),
}
