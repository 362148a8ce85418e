import { expect, test } from 'vitest'

import { encodeProtobuf } from '#etcd/kv/protobuf.ts'
import { BrokenLog, endOfLog, readLogFile, type LogFile } from '#etcd/log-end.ts'
import { entry, logFile, snapshot, state, type LogRecord } from './log-file.ts'

const zeros = Buffer.alloc(4096)
const empty = Buffer.alloc(0)
const alarm = (action: number): Buffer => encodeProtobuf([[10, action === 0 ? [] : [[1, action]]]])

function read(bytes: Buffer): LogFile {
  return readLogFile(bytes, bytes.length) ?? expect.unreachable()
}

test.each<[string, LogRecord[][], [number, number], number]>([
  ['entries beyond the commit index count', [[entry(2, 7), state(2, 7), entry(2, 8)]], [2, 8], 8],
  ['a later leader replaces entries', [[entry(2, 7), entry(2, 8), entry(2, 9), entry(3, 8, empty)]], [3, 8], 7],
  ['failed elections do not raise the term of the log', [[entry(2, 7), state(9, 7)]], [2, 7], 7],
  ['listing the alarms changes nothing', [[entry(2, 7), entry(2, 8, alarm(0))]], [2, 8], 7],
  ['raising an alarm does', [[entry(2, 7), entry(2, 8, alarm(1))]], [2, 8], 8],
  ['earlier files may have changes', [[entry(2, 8, empty)]], [2, 8], 7],
  ['the newest file has no entry yet', [[state(2, 6), snapshot(2, 5)], [entry(2, 7)]], [2, 7], 7],
  ['a snapshot from the leader is the end', [[entry(2, 7), snapshot(3, 50), state(3, 50)]], [3, 50], 50],
  ['also below entries of an earlier term', [[entry(2, 60), snapshot(3, 50), state(3, 50)]], [3, 50], 50],
  ['but not before it is committed', [[entry(2, 7), state(2, 7), snapshot(3, 50)]], [2, 7], 7],
  ['it has changes', [[entry(2, 7), snapshot(3, 50), state(3, 50), entry(3, 51, empty)]], [3, 51], 50],
])('%s', (_, files, [term, index], lastChange) => {
  const [newest = expect.unreachable(), ...earlier] = files.map((each) => read(Buffer.concat([logFile(each), zeros])))
  expect(endOfLog(newest, earlier)).toMatchObject({ last: { term, index }, lastChange })
})

const whole = logFile([entry(2, 7)])
const longer = logFile([entry(2, 7), entry(2, 8, Buffer.alloc(2000, 1))])

test.each([
  ['zeros', Buffer.concat([longer.subarray(0, 1024), zeros])],
  ['the end of the file', longer.subarray(0, 1024)],
])('a write that a crash has cut off with %s is left out', (_, bytes) => {
  expect(read(bytes)).toMatchObject({ usedBytes: whole.length, lastEntry: { index: 7 } })
})

test('a damaged record is not taken for the end', () => {
  expect(() => read(Buffer.from(longer).fill(2, 1000, 1001))).toThrow(BrokenLog)
})

test.each([whole.length, 1024])('the first %i bytes of a longer log do not show its end', (length) => {
  expect(readLogFile(longer.subarray(0, length), longer.length)).toBeUndefined()
})
