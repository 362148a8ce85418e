import { describe, expect, test } from 'vitest'

import { seqOf, valueOf } from '../../instruments/history.ts'
import type { OperationRecord, Read, Write } from '../../instruments/history.ts'
import { judge } from '../../instruments/judge.ts'
import { difference } from '../../instruments/members.ts'
import { reportOf } from '../../instruments/report.ts'

type Interval = [beginMs: number, endMs: number]

const by = { client: 'c', endpoint: 'node1', key: 'k' }
const acknowledged = (seq: number, [beginMs, endMs]: Interval, revision = 10 * seq): Write => {
  return { type: 'write', ...by, seq, beginMs, endMs, outcome: 'acknowledged', revision }
}
const failed = (seq: number, [beginMs, endMs]: Interval, perhaps: boolean): Write => {
  return { type: 'write', ...by, seq, beginMs, endMs, outcome: 'failed', perhaps, error: 'none' }
}
const read = (seq: number, [beginMs, endMs]: Interval, revision = 1000, modRevision = 10 * seq): Read => {
  return { type: 'read', ...by, beginMs, endMs, outcome: 'answered', seq, modRevision, revision }
}

const counts = (history: OperationRecord[], seq: number) => {
  const { lost, wentBack, neverWritten } = judge(history, [{ member: 'node1', seqs: new Map([['k', seq]]) }])
  return { lost, wentBack, neverWritten }
}

const well = { lost: 0, wentBack: 0, neverWritten: 0 }

describe('lost writes', () => {
  test.each([
    ['the last acknowledged write exists', 2, well],
    ['a later one exists', 3, well],
    ['only an earlier one exists', 1, { ...well, lost: 1 }],
    ['the key is missing', 0, { ...well, lost: 2 }],
    ['the value is unknown', -1, { ...well, lost: 2 }],
  ])('%s', (_, seq, expected) => {
    expect(counts([acknowledged(1, [0, 1]), acknowledged(2, [2, 3])], seq)).toEqual(expected)
  })

  test('a failed write may be missing, whether it may have been applied or not', () => {
    expect(counts([failed(1, [0, 1], true), failed(2, [2, 3], false)], 0)).toEqual(well)
  })

  test('a member that lacks a write is named', () => {
    const contents = [3, 2, 3].map((seq, index) => ({ member: `node${index + 1}`, seqs: new Map([['k', seq]]) }))
    expect(judge([acknowledged(3, [0, 1])], contents).problems).toEqual([
      'lost: write 3 of k, acknowledged by node1 at revision 30: node2 has 2',
    ])
  })

  test('thousands of lost writes are reported in a few lines', () => {
    const history = Array.from({ length: 2000 }, (_, index) => acknowledged(index + 1, [index, index + 0.5]))
    const { lost, problems } = judge(history, [{ member: 'node1', seqs: new Map() }])
    expect([lost, problems.length, problems.at(-1)]).toEqual([2000, 6, '… and 1995 more of these'])
  })
})

describe('reads that go back', () => {
  const one = acknowledged(1, [0, 10])
  const two = acknowledged(2, [20, 30])
  const back = { ...well, wentBack: 1 }

  test.each<[string, OperationRecord[], typeof well]>([
    ['a read during a write may return the old value', [one, two, read(1, [25, 35])], well],
    ['a read during a write may return the new value', [one, two, read(2, [19, 21])], well],
    ['a read that began after the acknowledgement must return it', [one, two, read(1, [31, 40])], back],
    ['a read that began at the acknowledgement counts as simultaneous', [one, two, read(1, [30, 40])], well],
    [
      'a value that one reader saw must be seen by all later reads',
      [one, two, read(2, [20, 22]), read(1, [23, 24])],
      back,
    ],
    ['simultaneous reads may differ', [one, two, read(2, [20, 24]), read(1, [23, 25])], well],
    ['a key is missing after it existed', [one, read(0, [11, 12])], back],
    ['the same value has an older revision', [one, read(1, [11, 12]), read(1, [13, 14], 1000, 9)], back],
    ['the whole store has an older revision', [one, read(1, [11, 12], 50), read(1, [13, 14], 49)], back],
    ['a write has an older revision than a previous read', [read(0, [0, 1], 50), acknowledged(1, [2, 3], 40)], back],
    ['simultaneous reads may have different revisions', [one, read(1, [11, 13], 50), read(1, [12, 14], 49)], well],
  ])('%s', (_, history, expected) => {
    expect(counts(history, 2)).toEqual(expected)
    expect(counts(history.toReversed(), 2)).toEqual(expected)
  })

  test('other keys are ignored', () => {
    const other = { ...acknowledged(5, [0, 1]), key: 'other' }
    const { wentBack } = judge([other, acknowledged(1, [2, 3], 60), read(1, [4, 5], 60, 60)], [])
    expect(wentBack).toBe(0)
  })
})

describe('reads of values that were never written', () => {
  test.each<[string, OperationRecord[], number]>([
    ['a write that etcd rejected', [failed(1, [0, 1], false), read(1, [2, 3])], 1],
    ['a failed write that may have been applied', [failed(1, [0, 1], true), read(1, [900, 901])], 0],
    ['a write that began after the read', [read(1, [0, 1]), acknowledged(1, [2, 3])], 1],
    ['a write in progress', [read(1, [0, 3]), acknowledged(1, [2, 5])], 0],
    ['a write that never existed', [acknowledged(1, [2, 3]), read(7, [4, 5])], 1],
    ['a value of another program', [read(-1, [4, 5])], 1],
    ['an absent key', [read(0, [4, 5])], 0],
  ])('%s', (_, history, neverWritten) => {
    expect(counts(history, 9).neverWritten).toBe(neverWritten)
  })
})

test('a value identifies its key and the number of the write, and no other text does', () => {
  expect(seqOf('k', valueOf('k', 17))).toBe(17)
  for (const value of ['17', '17 other', '17 k ', 'x', '', '017 k', '1e3 k']) expect(seqOf('k', value)).toBe(-1)
})

describe('hashes', () => {
  const member = (name: string, hash: number, compactRevision = 5) => ({ member: name, hash, compactRevision })

  test('equal hashes are no difference', () =>
    expect(difference([member('node1', 1), member('node2', 1)], 9)).toBeUndefined())

  test.each([
    ['the data', member('node2', 2)],
    ['the compacted revision', member('node2', 1, 4)],
  ])('a difference in %s is reported', (_, second) => {
    expect(difference([member('node1', 1), second], 9)).toMatch(/^hashkv at revision 9 differs: node1 1 .*node2/)
  })
})

describe('the longest gap', () => {
  const facts = { seed: 1, ownStallMs: 0, clusterIds: ['a'] }
  const gap = (ends: number[], seconds: number) => {
    const history = ends.map((end, index) => acknowledged(index + 1, [end - 1, end]))
    const report = reportOf(history, { contents: [], hash: undefined, problems: [] }, { ...facts, seconds })
    return [report.longestGapBeganMs, report.longestGapMs]
  }

  test.each([
    ['is between two writes, in whatever order they are recorded', [100, 900, 300], 1, [300, 600]],
    ['is after the last write', [100, 300], 1, [300, 700]],
    ['does not include the time before the first write', [900], 1, [900, 100]],
    ['ends with the recording, even if a write is still in progress', [100, 1500], 1, [100, 900]],
  ])('%s', (_, ends, seconds, expected) => expect(gap(ends, seconds)).toEqual(expected))
})
