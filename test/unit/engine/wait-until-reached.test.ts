import { beforeEach, expect, test } from 'vitest'

import type { Stage } from '#engine/playbook.ts'
import { converge } from '#engine/run.ts'
import { skipSleeps } from '../../clock.ts'
import { fewHosts, renewing, type FewHosts, type Read } from './few-hosts.ts'

beforeEach(skipSleeps)

/** A stage whose step returns no changes while no member is healthy. */
function needingMember(hosts: FewHosts, failedProbes: number): Stage<null, Read> {
  let probes = 0
  return {
    ...renewing(),
    steps: renewing().steps.map((step) => ({
      ...step,
      next: (desired, observed) => (probes <= failedProbes ? [] : step.next(desired, observed)),
    })),
    reached: (_, observed) => {
      probes = hosts.commands.filter((command) => command === 'read a').length
      return observed.get('a') === 'new'
    },
    waitUntilReached: true,
  }
}

const nextStage: Stage<null, Read> = { name: 'next stage', steps: [], reached: () => false }
const begun = ({ events }: FewHosts) => events.flatMap((event) => (event.type === 'stage-begin' ? event.stage : []))

test('a run waits for a stage with `waitUntilReached` while no member is healthy', async () => {
  const hosts = fewHosts(['a', 'b'])
  await converge([needingMember(hosts, 4), nextStage], hosts.provider, hosts.context)
  expect([...hosts.now.values()]).toEqual(['new', 'new'])
  expect(begun(hosts)).toEqual(['renewed', 'next stage'])
})

test('if the stage is not reached in time, the next stage does not begin', async () => {
  const hosts = fewHosts(['a', 'b'])
  const run = converge([needingMember(hosts, Infinity), nextStage], hosts.provider, hosts.context)
  await expect(run).rejects.toThrow('stage not reached: renewed')
  expect(begun(hosts)).toEqual(['renewed'])
  expect([...hosts.now.values()]).toEqual(['old', 'old'])
})
