import { expect } from 'vitest'

import { nthEvent } from '../instruments/kill-events.ts'
import type { Run } from '../instruments/run-cli.ts'
import { eventsOf, problemsOf, eventText } from '../integration/support/run-events.ts'

/** Expects that the run ended soon after Ctrl-C at its n-th event, with one sentence, unless it had already finished. */
export function expectTidyEnd(interrupted: Run, n: number): void {
  if (interrupted.code === 0) return
  expect(interrupted.code, eventText(interrupted)).toBe(130)
  expect(problemsOf(interrupted)).toMatchObject([{ message: 'interrupted (SIGINT)', exitCode: 130 }])
  expect(problemsOf(interrupted)[0]).not.toHaveProperty('stack')
  // `certs revoke` prints its change of pki/ before it contacts the hosts.
  expect(interrupted.stderr.replace(/^revoked: .*\n/, '')).toBe('')
  expect(eventsOf(interrupted, 'run-end')).toMatchObject([{ exitCode: 130 }])
  const struck = nthEvent(n)(interrupted.stdout)
  const end = eventsOf(interrupted, 'run-end')[0]
  expect(msOf(end) - msOf(struck)).toBeLessThan(30_000)
}

/** `--json` prints the time of each event. */
function msOf(event: object | undefined): number {
  return event !== undefined && 'time' in event ? Date.parse(String(event.time)) : Number.NaN
}
