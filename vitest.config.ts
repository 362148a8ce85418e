import { defineConfig } from 'vitest/config'

import { needingLinux } from './test/needs-linux.ts'

const alias = { 'etcd-deploy': new URL('./src/index.ts', import.meta.url).pathname }
const setupFiles = 'test/with-features.ts'

export default defineConfig({
  test: {
    globalSetup: 'test/temporary-folder.ts',
    projects: [
      {
        resolve: { alias },
        // Long enough for a machine that has other work: what is slow there is no failure.
        test: {
          name: 'unit',
          setupFiles: [setupFiles, 'test/seed-properties.ts'],
          include: ['test/unit/**/*.test.ts'],
          exclude: process.platform === 'linux' ? [] : needingLinux(),
          testTimeout: 30_000,
        },
      },
      {
        resolve: { alias },
        test: {
          name: 'integration',
          include: ['test/integration/**/*.test.ts'],
          setupFiles,
          fileParallelism: false,
          runner: 'test/failures/runner.ts',
          testTimeout: 180_000,
          hookTimeout: 300_000,
        },
      },
    ],
  },
})
