import { expect } from 'vitest'

import { damage, expectRepaired, untilCorrupt, writeRightValue } from '../../integration/support/damage.ts'
import { expectCleanedUp } from '../../integration/support/expect-cleaned-up.ts'
import { expectDone, summaryOf } from '../../integration/support/run-events.ts'
import type { Site } from '../../integration/support/site.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

const leave = ['member remove', 'node3', '--yes']
const join = ['member add', 'node3', '--yes']

export const memberOperations: readonly Operation[] = [
  {
    command: 'member remove',
    clients: 'served',
    async begin(cluster) {
      return {
        args: leave.slice(1),
        clients: () => cluster.clients('node3'),
        async end() {
          await expectCleanedUp('node3')
          expect(summaryOf(await cluster.site.run('up')).changed).toEqual([])
          namedAgain(cluster.site)
          await expectDone(cluster.site.run(join))
        },
      }
    },
  },
  {
    command: 'member add',
    clients: 'served',
    async begin(cluster) {
      await expectDone(cluster.site.run([...leave, '--no-snapshot']))
      namedAgain(cluster.site)
      return { args: join.slice(1), clients: () => cluster.clients('node3') }
    },
  },
  {
    command: 'member replace',
    clients: 'served',
    async begin(cluster) {
      return { args: ['node3', '--yes'], clients: () => cluster.clients('node3') }
    },
  },
  {
    command: 'member replace',
    variant: 'a damaged member',
    // The alarm stops all writes from the beginning.
    clients: 'none',
    long: true,
    resets: true,
    async begin(cluster) {
      await cluster.renew({ settings: { 'corrupt-check-time': '2s' } })
      await writeRightValue()
      await damage('node3')
      await untilCorrupt()
      return {
        args: ['node3', '--yes'],
        async end() {
          await expectRepaired(hosts)
          expect(summaryOf(await cluster.site.run('up')).changed).toEqual([])
          // The next operation uses this cluster.
          cluster.site.edit({ settings: {} })
          await expectDone(cluster.site.run('up'))
        },
      }
    },
  },
]

/** Adds the removed node to the inventory again. */
function namedAgain(site: Site): void {
  site.edit({})
}
