import { globSync } from 'node:fs'

import manifest from '../../package.json' with { type: 'json' }
import { nameOf } from '../faults/operation.ts'
import { operations } from '../faults/operations.ts'
import { releaseTrialId, releaseTrials, trialId, usualTrials } from '../faults/trials.ts'
import { partId, partsWithoutHosts } from '../gate/parts.ts'
import { fullFiles, labTests, otherSuites, releaseFiles } from '../gate/tiers.ts'
import { hashOfFiles } from '../gate/where-run.ts'
import { scenarios } from '../simulation/scenarios.ts'
import type { Test } from './record.ts'

export const walkTest = { id: 'life walk', steps: 50 }

export function wideId(scenario: string): string {
  return `wide ${scenario}`
}

/** All tests that a release needs, by the command that runs them. */
export function requiredTests(): Record<string, Test[]> {
  const further = operations
    .map(nameOf)
    .flatMap((operation) => [{ operation, fault: 'none' as const }, ...releaseTrials(operation, 1, manifest.version)])
  const fileHash = hashOfFiles(globSync('test/{unit,programs,simulation}/**/*.ts'))
  return {
    'test:full -- --resume': [
      ...partsWithoutHosts.map((part) => ({ id: partId(part), fileHash })),
      ...labTests('full', fullFiles()),
    ],
    'test:faults -- --resume': usualTrials(operations).map((trial) => kept({ id: trialId(trial) })),
    'test:release -- --resume': [
      ...labTests('release', releaseFiles()),
      ...Object.entries(otherSuites).flatMap(([suite, files]) => labTests(suite, files)),
      ...further.map((trial) => ({ id: releaseTrialId(trial) })),
    ].map(kept),
    'test:simulation -- --wide': Object.keys(scenarios).map((scenario) => kept({ id: wideId(scenario) })),
    [`test:life -- --steps ${walkTest.steps}`]: [kept({ id: walkTest.id })],
  }
}

/** These tests take too long to begin again after each fix. */
function kept(test: Test): Test {
  return { ...test, keptFor: manifest.version }
}

export function allTests(): Test[] {
  return Object.values(requiredTests()).flat()
}
