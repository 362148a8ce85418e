import { expect, test } from 'vitest'

import { KeptLocks } from '#engine/kept-locks.ts'
import { releasingLocksAfter, takeLocks } from '#engine/locks.ts'
import { converge } from '#engine/run.ts'
import { fewHosts, renewing } from './few-hosts.ts'

function operationOn(names: string[]) {
  const hosts = fewHosts(names)
  const keptLocks = new KeptLocks(hosts.context.emit)
  const context = { ...hosts.context, keptLocks }
  const part = async (among = names, work = (): Promise<void> => Promise.resolve()): Promise<void> => {
    const connections = new Map([...context.connections].filter(([name]) => among.includes(name)))
    await releasingLocksAfter(await takeLocks(connections, context.fence, { ...context, probes: () => [] }), work)
  }
  return { hosts, keptLocks, context, part }
}

test('the parts of an operation share one lock on each host, and the stages still read the hosts', async () => {
  const { hosts, keptLocks, context, part } = operationOn(['a', 'b'])
  await keptLocks.during(async () => {
    await part()
    await part(['b'])
    await converge([renewing()], { ...hosts.provider, certainToChange: true }, context)
    await part()
  })
  expect(hosts.commands.join()).toBe('lock a,lock b,read a,read b,change a,change b,release a,release b')
  expect(hosts.events.filter(({ type }) => type.startsWith('lock'))).toEqual([
    { type: 'lock-taken', hosts: ['a', 'b'] },
    { type: 'lock-released', hosts: ['a', 'b'] },
  ])
})

test.each([
  ['directly', false, 'lock a,change a,release a'],
  ['after another part', true, 'lock a,change a,read a,release a'],
])('stages that follow other stages %s reuse their readings only in the first case', async (_, isApart, commands) => {
  const { hosts, keptLocks, context, part } = operationOn(['a'])
  const provider = { ...hosts.provider, certainToChange: true, reusesReadings: true }
  await keptLocks.during(async () => {
    await converge([renewing()], provider, context)
    if (isApart) await part()
    await converge([renewing()], provider, context)
  })
  expect(hosts.commands.join()).toBe(commands)
})

test('outside of an operation, no lock is kept', async () => {
  const { hosts, part } = operationOn(['a'])
  await part()
  expect(hosts.commands).toEqual(['lock a', 'release a'])
})

test('a failed part releases its locks at once, which ends its scripts, and a failed operation all others', async () => {
  const { hosts, keptLocks, part } = operationOn(['a', 'b'])
  const run = keptLocks.during(async () => {
    await part()
    await part(['b'], () => Promise.reject(new Error('first'))).catch(() => hosts.commands.push('failed'))
    throw new Error('second')
  })
  await expect(run).rejects.toThrow('second')
  expect(hosts.commands).toEqual(['lock a', 'lock b', 'release b', 'failed', 'release a'])
})

test('a lock that is lost between two parts is taken again, unless another run has it by then', async () => {
  const { hosts, keptLocks, part } = operationOn(['a', 'b'])
  const lose = async (): Promise<void> => {
    hosts.loseLock('b')
    await new Promise(setImmediate)
  }
  await keptLocks.during(async () => {
    await part()
    await lose()
    await part()
    expect(hosts.commands.filter((command) => command.startsWith('lock'))).toEqual(['lock a', 'lock b', 'lock b'])
    await lose()
    hosts.heldBy.set('b', 'ana, up')
    await expect(part()).rejects.toMatchObject({ code: 'cluster-locked', host: 'b' })
  })
  expect(hosts.commands.at(-1)).toBe('release a')
})

test('a kept lock that is lost during a later part stops that part', async () => {
  const { hosts, keptLocks, context, part } = operationOn(['a', 'b'])
  hosts.during = async (command) => {
    if (command !== 'change a') return
    hosts.loseLock('b')
    await new Promise(setImmediate)
  }
  const run = keptLocks.during(async () => {
    await part()
    await converge([renewing({ takesDown: true })], hosts.provider, context)
  })
  await expect(run).rejects.toThrow('the lock of b is lost')
  expect(hosts.now.get('b')).toBe('old')
})

test('a kept lock does not refuse the same machine under another name', async () => {
  const { hosts, keptLocks, part } = operationOn(['old', 'new'])
  await keptLocks.during(async () => {
    await part(['old'])
    await part(['new'])
  })
  expect(hosts.commands).toEqual(['lock old', 'release old', 'lock new', 'release new'])
})
