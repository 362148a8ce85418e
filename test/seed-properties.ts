import { readFileSync } from 'node:fs'

import { expect } from 'vitest'

import { testSeed } from './instruments/seeded.ts'

// Property tests try the same inputs in each run; SEED=N chooses others. Most files have none, and need not load the library.
if (readFileSync(expect.getState().testPath ?? '', 'utf8').includes("from 'fast-check'"))
  (await import('fast-check')).configureGlobal({ seed: testSeed() })
