import { expect, test } from 'vitest'

import { converge } from '#engine/run.ts'
import { fewHosts, renewing } from './few-hosts.ts'

test.each(['read', 'lock', 'change'])(
  'runs each command on all hosts in parallel: %s',
  async (kind) => {
    const names = ['a', 'b', 'c']
    const hosts = fewHosts(names)
    const started = new Set<string>()
    const all = Promise.withResolvers<void>()
    // Commands that run one after the other would never get past this.
    hosts.during = async (command) => {
      if (!command.startsWith(kind)) return
      started.add(command)
      if (started.size === names.length) all.resolve()
      await all.promise
    }
    await converge([renewing()], hosts.provider, hosts.context)
    expect([...started].toSorted()).toEqual(names.map((name) => `${kind} ${name}`))
  },
  2000,
)

test('works on no more hosts at a time than the inventory allows', async () => {
  const hosts = fewHosts(['a', 'b', 'c', 'd', 'e'], { concurrency: 2 })
  let [running, most] = [0, 0]
  hosts.during = async (command) => {
    if (!/^(read|change)/.test(command)) return
    most = Math.max(most, ++running)
    await new Promise(setImmediate)
    running--
  }
  await converge([renewing()], hosts.provider, hosts.context)
  expect(most).toBe(2)
})
