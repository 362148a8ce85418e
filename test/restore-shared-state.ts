import { afterAll, expect, vi } from 'vitest'

import { resetSuggestions } from '#base/suggest.ts'

const listenersBefore = process.listenerCount('SIGINT')

// The files of the project `unit` run in one process, so each must leave it as it found it.
afterAll(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
  vi.unstubAllGlobals()
  resetSuggestions()
  // A command that has not ended would get the Ctrl-C of another file.
  expect(process.listenerCount('SIGINT'), 'the commands that still listen for Ctrl-C').toBe(listenersBefore)
})
