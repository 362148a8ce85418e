import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'

import { DeployError, exitCode } from '#base/errors.ts'
import type { Problem } from '#engine/problem.ts'
import { converge } from '#engine/run.ts'
import { fewHosts, renewing, type FewHosts } from './few-hosts.ts'

const error = new DeployError({ message: 'b is needed', answered: 'by the arithmetic', exitCode: exitCode.refused })

const refusal = (allowable: boolean): Problem => ({ error, ...(allowable && { allowedBy: '--allow-downtime' }) })

/** Refuses to take a host down while another one is sick. */
function refusesWhileSick(hosts: FewHosts, allowable = false): void {
  hosts.provider.guard = ({ host }, _, observed) =>
    [...observed].some(([name, word]) => name !== host && word === 'sick') ? refusal(allowable) : undefined
}

describe('the quorum check reads the hosts again', () => {
  test('after each change, and refuses if another host failed meanwhile', async () => {
    const hosts = fewHosts(['a', 'b', 'c'])
    refusesWhileSick(hosts)
    hosts.during = async (command) => {
      if (command === 'change a') hosts.now.set('c', 'sick')
    }
    await expect(converge([renewing({ takesDown: true })], hosts.provider, hosts.context)).rejects.toBe(error)
    expect(Object.fromEntries(hosts.now)).toEqual({ a: 'new', b: 'old', c: 'sick' })
  })

  describe('after a delay on the controller', () => {
    beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }))
    afterEach(() => void vi.useRealTimers())

    test('by a download', async () => {
      const hosts = fewHosts(['a', 'b', 'c'])
      refusesWhileSick(hosts)
      hosts.provider.prepare = async (_, { purpose }) => {
        if (purpose === 'compare' || hosts.now.get('c') === 'sick') return null
        vi.setSystemTime(Date.now() + 60_000)
        hosts.now.set('c', 'sick')
        return null
      }
      await expect(converge([renewing({ takesDown: true })], hosts.provider, hosts.context)).rejects.toBe(error)
      expect(hosts.now.get('a')).toBe('old')
    })

    test('by a question to the user', async () => {
      const hosts = fewHosts(['a', 'b'], {
        ask: {
          confirm: async () => {
            vi.setSystemTime(Date.now() + 60_000)
            hosts.now.set('a', 'worse')
            return true
          },
          typed: () => Promise.reject(new Error('asked')),
        },
      })
      const observedByGuard: (string | undefined)[] = []
      hosts.provider.guard = (_, _want, observed) => {
        observedByGuard.push(observed.get('a'))
        return observed.get('a') === 'worse' ? refusal(false) : refusal(true)
      }
      await expect(converge([renewing({ takesDown: true })], hosts.provider, hosts.context)).rejects.toBe(error)
      expect(observedByGuard).toEqual(['old', 'worse'])
    })
  })
})

describe('if the quorum check refuses a change', () => {
  const sick = () => {
    const hosts = fewHosts(['a', 'b'])
    hosts.now.set('b', 'sick')
    return hosts
  }

  test('--allow-downtime has no effect on a refusal without `allowedBy`', async () => {
    const hosts = sick()
    refusesWhileSick(hosts)
    const context = { ...hosts.context, allowDowntime: true }
    await expect(converge([renewing({ takesDown: true })], hosts.provider, context)).rejects.toBe(error)
    expect(hosts.now.get('a')).toBe('old')
  })

  test.each([true, false])(
    'the user is asked once, with the quorum arithmetic and the flag; answer: %s',
    async (answer) => {
      const hosts = sick()
      const asked: string[][] = []
      const confirm = async (...words: string[]) => asked.push(words) > 0 && answer
      refusesWhileSick(hosts, true)
      const context = { ...hosts.context, ask: { ...hosts.context.ask, confirm } }
      const run = converge([renewing({ takesDown: true })], hosts.provider, context)
      if (answer) await run
      else await expect(run).rejects.toBe(error)
      expect(asked).toEqual([['b is needed (by the arithmetic). Continue?', '--allow-downtime']])
      expect([...hosts.now.values()]).toEqual(answer ? ['new', 'new'] : ['old', 'sick'])
    },
  )
})

test('--on limits which hosts are changed, but the quorum check sees all hosts', async () => {
  const hosts = fewHosts(['a', 'b', 'c'])
  const observedByGuard: string[][] = []
  const checked: string[][] = []
  hosts.provider.guard = (_, _want, observed) => void observedByGuard.push([...observed.keys()])
  hosts.provider.check = (observed) => (checked.push([...observed.keys()]), [])
  await converge([renewing({ takesDown: true })], hosts.provider, { ...hosts.context, on: new Set(['b']) })
  expect(Object.fromEntries(hosts.now)).toEqual({ a: 'old', b: 'new', c: 'old' })
  expect(observedByGuard).toEqual([['a', 'b', 'c']])
  expect(new Set(checked.map((names) => names.join()))).toEqual(new Set(['a,b,c']))
})

test('a run that loses a lock makes no further change', async () => {
  const hosts = fewHosts(['a', 'b'])
  hosts.during = async (command) => {
    if (command !== 'change a') return
    hosts.loseLock('b')
    await new Promise(setImmediate)
  }
  await expect(converge([renewing({ takesDown: true })], hosts.provider, hosts.context)).rejects.toThrow(
    'the lock of b is lost',
  )
  expect(hosts.commands.filter((command) => command.startsWith('change'))).toEqual(['change a'])
})

test('if another run holds a lock, the command names it, exits with code 3 and releases its own locks', async () => {
  const hosts = fewHosts(['a', 'b', 'c'])
  hosts.heldBy.set('b', 'ana@laptop, etcd-deploy up, since 12:04')
  await expect(converge([renewing()], hosts.provider, hosts.context)).rejects.toMatchObject({
    exitCode: 3,
    host: 'b',
    answered: 'held by ana@laptop, etcd-deploy up, since 12:04',
  })
  // The engine tries a held lock several times, as the other run may be about to end.
  const asked = new Set(hosts.commands.filter((command) => !command.startsWith('read')))
  expect([...asked].toSorted()).toEqual(['lock a', 'lock b', 'lock c', 'release a', 'release c'])
})

test('every change passes the fence of the run to the host', async () => {
  const hosts = fewHosts(['a', 'b'])
  await converge([renewing()], hosts.provider, hosts.context)
  const only = ['change', 'lock', 'read', 'release'].flatMap((kind) => ['a', 'b'].map((host) => `${kind} ${host}`))
  expect(hosts.commands.toSorted()).toEqual(only)
})
