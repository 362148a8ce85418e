import { existsSync, readFileSync } from 'node:fs'

import type { RunnerTestCase, RunnerTestSuite } from 'vitest'

import { recentRuns } from '../instruments/recent-runs.ts'
import { usedSeed } from '../instruments/seeded.ts'
import { stateFiles } from '../lab/lab.ts'
import { readJournals } from './journals.ts'
import { failureReport } from './report.ts'
import { runAlone } from './run-alone.ts'

export type Part = RunnerTestCase | RunnerTestSuite

/** Returns the report on a test or suite that has just failed. */
export async function gatherReport(part: Part): Promise<string> {
  const nowMs = Date.now()
  const isFile = part.type === 'suite' && part === part.file
  return failureReport({
    startedMs: part.result?.startTime ?? nowMs,
    nowMs,
    runs: recentRuns,
    // `beforeAll` may have started the cluster, so the journals begin with the file.
    journals: await readJournals(part.file.result?.startTime ?? nowMs),
    command: runAlone({
      file: part.file.name,
      name: isFile ? '' : (part.fullTestName ?? part.name),
      isTest: part.type === 'test',
      env: { LAB: process.env['LAB'], RELEASE: process.env['RELEASE'], SEED: usedSeed()?.toString() },
    }),
    secrets: existsSync(stateFiles.opsPassword) ? [readFileSync(stateFiles.opsPassword, 'utf8').trim()] : [],
  })
}
