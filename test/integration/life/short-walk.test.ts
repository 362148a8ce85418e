import { expect, onTestFinished, test } from 'vitest'

import { seededRandom } from '../../instruments/seeded.ts'
import { disksMissing, removeDisk } from '../../lab/disks.ts'
import { labReset } from '../../lab/lab.ts'
import { controllerDisk } from '../../lab/power.ts'
import { startReleaseServer } from '../../lab/releases/server.ts'
import { moves } from '../../life/moves.ts'
import { drawStep, type Success } from '../../life/step.ts'
import { walk } from '../../life/walk.ts'
import { memberHosts } from '../../life/world.ts'

const [seed, steps] = [9, 6]
const missing = await disksMissing()

test(`${steps} random steps of a cluster's life keep the promises`, { timeout: 1_200_000 }, async ({ skip }) => {
  skip(missing !== undefined, missing)
  const server = await startReleaseServer()
  onTestFinished(async () => {
    await Promise.all([server.close(), labReset(memberHosts)])
    await removeDisk(controllerDisk)
  })
  const random = seededRandom(seed)
  const passed: Success[][] = []
  const failure = await walk({
    seed,
    mirror: server.mirror,
    // Without a tally, the steps do not depend on whether a fault came in time.
    next: (model) => (passed.length < steps ? drawStep(moves, model, [], random) : undefined),
    onPassed: (successes) => passed.push(successes),
  })
  expect(failure).toBeUndefined()
  expect(passed).toHaveLength(steps)
})
