import { join } from 'node:path'

import { defineConfig } from 'vitest/config'

import { filesLeftOut } from './test/left-out.ts'
import { mockingModules, withLongRun } from './test/select-files.ts'

const resolve = { alias: { 'etcd-deploy': join(import.meta.dirname, 'src/index.ts') } }
const withFeatures = 'test/with-features.ts'

const withoutLab = {
  setupFiles: [withFeatures, 'test/seed-properties.ts'],
  // Long enough for a machine that has other work: what is slow there is no failure.
  testTimeout: 120_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 30_000 } },
}
const unit = {
  ...withoutLab,
  setupFiles: ['test/no-child-processes.ts', ...withoutLab.setupFiles, 'test/restore-shared-state.ts'],
}
const isolated = mockingModules()

export default defineConfig({
  test: {
    globalSetup: 'test/temporary-folder.ts',
    projects: [
      // Files share their modules, as loading them again for each file takes longer than all tests.
      {
        resolve,
        test: { ...unit, name: 'unit', include: ['test/unit/**/*.test.ts'], exclude: isolated, isolate: false },
      },
      { resolve, test: { ...unit, name: 'unit-isolated', include: isolated } },
      {
        resolve,
        test: {
          ...withoutLab,
          name: 'programs',
          include: ['test/programs/**/*.test.ts', ...withLongRun()],
          exclude: filesLeftOut(),
          globalSetup: 'test/left-out.ts',
          provide: { isLongRun: true },
        },
      },
      {
        resolve,
        test: {
          name: 'integration',
          include: ['test/integration/**/*.test.ts'],
          setupFiles: withFeatures,
          fileParallelism: false,
          runner: 'test/failures/runner.ts',
          testTimeout: 180_000,
          hookTimeout: 300_000,
        },
      },
    ],
  },
})
