import { expect, test } from 'vitest'

import { freshPhasesOf, lookPhasesOf, rotatePhasesOf, type ToldEvent } from '../../../bench/profile.ts'

const at = (seconds: number): { time: string } => ({ time: new Date(seconds * 1000).toISOString() })
const change = { id: 'c1', host: 'node1', why: '' }

test('the phases of an up for a new cluster cover the whole time without gaps', () => {
  const events = [
    { ...at(1), type: 'run-begin' },
    { ...at(4), type: 'command', durationMs: 2000 },
    { ...at(5), type: 'lock-taken' },
    { ...at(7), type: 'wave', changes: [{ ...change, what: 'push etcd' }] },
    { ...at(7), type: 'change-begin', ...change, what: 'push etcd' },
    { ...at(11), type: 'wave', changes: [{ ...change, what: 'start the member' }] },
    { ...at(19), type: 'run-end' },
  ] as ToldEvent[]
  expect(freshPhasesOf(events, 19)).toEqual({ connect: 2, observe: 3, prepare: 2, transfer: 4, quorum: 8 })
})

test('the phases of an up without changes cover the whole time without gaps', () => {
  const events = [
    { ...at(1), type: 'run-begin' },
    { ...at(2), type: 'observe-begin', hosts: [] },
    { ...at(5), type: 'observe-end', hosts: [] },
    { ...at(7), type: 'run-end' },
  ] as ToldEvent[]
  expect(lookPhasesOf(events, 10)).toEqual({ login: 5, read: 3, compare: 2 })
})

test('the phases of rotate-certs cover the whole time without gaps', () => {
  const events = [
    { ...at(1), type: 'lock-taken' },
    { ...at(3), type: 'wave' },
    { ...at(6), type: 'wave' },
    { ...at(10), type: 'lock-released' },
    { ...at(15), type: 'run-end' },
  ] as ToldEvent[]
  expect(Object.values(rotatePhasesOf(events, 15))).toEqual([1, 2, 3, 4, 5])
})
