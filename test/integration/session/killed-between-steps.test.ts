import { afterAll, expect, test } from 'vitest'
import type { OperationStep } from '../../../src/engine/events.ts'
import { expectIntact } from '../../faults/expect-intact.ts'
import { FaultCluster } from '../../faults/fault-cluster.ts'
import { nameOf } from '../../faults/operation.ts'
import { operations } from '../../faults/operations.ts'
import { seededRandom, testSeed } from '../../instruments/seeded.ts'
import { labUp } from '../../lab/lab.ts'
import { eventText } from '../support/run-events.ts'
import { isIncluded } from '../support/is-included.ts'

/** Operations that do not edit the inventory write their record during the step "run". Without quorum there is no snapshot. */
function stepsOf(command: string, name: string): OperationStep[] {
  if (command === 'member add' || name === 'snapshot restore') return ['run']
  if (name === 'change-ip: all addresses are gone' || ['recover', 'snapshot restore'].includes(command))
    return ['record', 'inventory', 'run']
  return ['rotate-certs', 'adopt'].includes(command) ? ['snapshot', 'run'] : ['snapshot', 'record', 'inventory', 'run']
}

const recorded =
  /^(change-ip|upgrade|tls enable|member|recover|snapshot restore|rotate-certs: (a new|back)|adopt: convert)/
const all = operations.filter((operation) => recorded.test(nameOf(operation)))
// `npm test` tries two of them, chosen by the seed.
const random = seededRandom(testSeed())
const some = all.map((each) => ({ each, at: random() })).toSorted((a, b) => a.at - b.at)
const tried = process.env['LONG_TESTS'] === undefined ? all : some.slice(0, 2).map(({ each }) => each)
const cluster = new FaultCluster()
afterAll(() => cluster.forget())

test.runIf(isIncluded('operations killed between steps')).each(tried.map((each) => ({ ...each, name: nameOf(each) })))(
  '$name: the same command completes an operation that was killed at the start of each step',
  { timeout: 300_000 },
  async ({ name, command, begin }) => {
    try {
      await labUp({ hosts: 3 })
      await cluster.ready()
      const begun = await begin(cluster)
      // Snapshots are fast here, so they are tested too.
      const args = begun.args.filter((each) => each !== '--no-snapshot')
      for (const killAtStep of stepsOf(command, name)) {
        const run = await cluster.site.run([command, ...args], { killAtStep })
        expect(run.signal, `${killAtStep}: ${eventText(run)}`).toBe('SIGKILL')
      }
      const last = await cluster.site.run([command, ...args])
      expect(last.code, eventText(last)).toBe(0)
      await begun.end?.()
      await expectIntact(cluster, name, { hasBooted: false })
    } catch (error) {
      cluster.forget()
      throw error
    }
  },
)
