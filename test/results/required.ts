import { globSync } from 'node:fs'

import manifest from '../../package.json' with { type: 'json' }
import { nameOf } from '../faults/operation.ts'
import { operations } from '../faults/operations.ts'
import { releaseTrialId, releaseTrials, trialId, usualTrials } from '../faults/trials.ts'
import { partId, partsWithoutHosts } from '../gate/parts.ts'
import { fullFiles, labTests, otherSuites, releaseFiles } from '../gate/tiers.ts'
import { hashOfFiles } from '../gate/where-run.ts'
import type { Test } from './record.ts'

/** All tests that a release needs, by the npm script that runs them. */
export function requiredTests(): Record<string, Test[]> {
  const further = operations
    .map(nameOf)
    .flatMap((operation) => [{ operation, fault: 'none' as const }, ...releaseTrials(operation, 1, manifest.version)])
  const fileHash = hashOfFiles(globSync('test/{unit,programs,simulation}/**/*.ts'))
  return {
    'test:full': [
      ...partsWithoutHosts.map((part) => ({ id: partId(part), fileHash })),
      ...labTests('full', fullFiles()),
    ],
    'test:faults': usualTrials(operations).map((trial) => ({ id: trialId(trial) })),
    'test:release': [
      ...labTests('release', releaseFiles()),
      ...Object.entries(otherSuites).flatMap(([suite, files]) => labTests(suite, files)),
      ...further.map((trial) => ({ id: releaseTrialId(trial) })),
    ],
  }
}

export function allTests(): Test[] {
  return Object.values(requiredTests()).flat()
}
