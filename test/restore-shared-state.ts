import { afterAll, vi } from 'vitest'

import { resetSuggestions } from '#base/suggest.ts'

// The files of the project `unit` run in one process, so each must leave it as it found it.
afterAll(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
  vi.unstubAllGlobals()
  resetSuggestions()
})
