import { afterAll, test } from 'vitest'
import { cellName, repeating } from '../../faults/cells.ts'
import { readFinished } from '../../faults/finished.ts'
import { FaultCluster } from '../../faults/fault-cluster.ts'
import { nameOf } from '../../faults/operation.ts'
import { operations } from '../../faults/operations.ts'
import { runCell } from '../../faults/run-cell.ts'
import { sampleOf } from '../../faults/sample.ts'
import { testSeed } from '../../instruments/seeded.ts'
import { labUp } from '../../lab/lab.ts'
import { ending } from '../support/run-events.ts'

/** Runs one or two cells of `npm run test:faults`, which the seed chooses. */
const seed = testSeed()
const cluster = new FaultCluster()
afterAll(() => cluster.forget())

test.each(sampleOf(operations, readFinished().events, seed).map((cell) => ({ ...cell, name: cellName(cell) })))(
  '$name: the same command succeeds when it runs again, and no data is lost',
  { timeout: 600_000 },
  async ({ name, ...cell }) => {
    await labUp({ hosts: 3 })
    const operation = operations.find((each) => nameOf(each) === cell.operation)
    if (operation === undefined) throw new Error(`unknown operation: ${cell.operation}`)
    console.log(`${name}; repeat with: ${repeating(cell, seed)}`)
    const run = await runCell(cluster, operation, cell).catch((error: unknown) => {
      cluster.forget()
      throw error
    })
    console.log(ending(run))
  },
)
