import { expect, test } from 'vitest'

import type { ClientReading } from '#observe/clients/parse.ts'
import { verdictOn } from '#session/clients/verdict.ts'
import { app, attempts, connection, delivered, readingAt } from '../../observe/clients/sample-clients.ts'

const connected = readingAt(10, { connections: [connection()] })
const back = [connection('node2')]
const rejections = (...seconds: number[]) => attempts('distrusts-member', seconds)

function judge(before: ClientReading, now: ClientReading, hasDisruption = true): string {
  const ended = readingAt(30, { connections: now.connections })
  const { rejected, missing, isSettled } = verdictOn({ before: [before], after: [ended, now], hasDisruption })
  const found = [
    ...rejected.map(({ isNew, isKnown }) => (isNew ? (isKnown ? 'cut off' : 'only noted') : 'rejected before')),
    ...missing.map(() => 'missing'),
  ]
  return `${found.join() || 'fine'}${isSettled ? '' : ', so far'}`
}

// The step runs from second 10 to second 30.
// oxfmt-ignore
test.each([
  ['is back',                          connected,     readingAt(31, { connections: back }), 'fine'],
  ['stays away',                       connected,     readingAt(31), 'missing, so far'],
  ['is rejected',                      connected,     readingAt(31, { rejections: rejections(29, 30.5) }), 'cut off'],
  ['is rejected, and backs off',       connected,     readingAt(31, { rejections: rejections(25) }), 'cut off, so far'],
  ['is rejected by some members',      connected,     readingAt(31, { connections: back, rejections: rejections(30.5) }), 'cut off'],
  ['was just reloaded',                connected,     readingAt(31, { connections: back, rejections: rejections(29) }), 'fine, so far'],
  ['was reloaded, and stays quiet',    connected,     readingAt(35, { connections: back, rejections: rejections(29) }), 'fine'],
  ['has only short connections',       readingAt(10), readingAt(31, { rejections: rejections(28, 29, 30.5), delivered }), 'cut off'],
  ['was never seen or named',          readingAt(10), readingAt(31, { rejections: rejections(28, 29, 30.5) }), 'only noted'],
  ['was rejected before the step too', readingAt(10, { rejections: rejections(8, 9) }), readingAt(31, { rejections: rejections(8, 9, 20, 30.5) }), 'fine'],
  ['shares its address with a rejected one', readingAt(10, { connections: back, rejections: rejections(-20, -15, -8, 2) }), readingAt(31, { connections: back, rejections: rejections(-20, -15, -8, 2, 30.5) }), 'rejected before'],
])('judges a client that %s', (_, before, now, expected) => {
  expect(judge(before, now)).toBe(expected)
})

test('a connection that is seen once is a short one, or a failing handshake', () => {
  const verdict = (now: ClientReading) =>
    verdictOn({ before: [connected], after: [readingAt(30, { connections: back }), now], hasDisruption: true })
  expect(verdict(readingAt(31))).toEqual({ rejected: [], missing: [], isSettled: true })
  expect(verdict(readingAt(31, { rejections: rejections(30) })).rejected).toMatchObject([{ address: app }])
})

test('a client may try https too early while http is open', () => {
  expect(judge(connected, readingAt(31, { connections: back, rejections: rejections(30.5) }), false)).toBe('fine')
})

test('a job that ends is not cut off because a monitor shares its address', () => {
  const checks = attempts('no-certificate', [-45, -30, -15, 0, 15, 30.5])
  expect(judge({ ...connected, rejections: checks.slice(0, 4) }, readingAt(31, { rejections: checks }))).toBe(
    'missing, so far',
  )
})

test('a program is missing although another one on its host is back', () => {
  const [one, other] = [
    { ...connection(), program: 'one' },
    { ...connection('node2'), program: 'other' },
  ]
  expect(judge(readingAt(10, { connections: [one, other] }), readingAt(31, { connections: [other] }))).toBe(
    'missing, so far',
  )
})

test('a client that one member has rejected is no monitor when the others begin to reject it', () => {
  const earlier = attempts('no-certificate', [0, 1, 3, 6, 9])
  const now = readingAt(31, { rejections: [...earlier, ...attempts('no-certificate', [30.5], ['node2'])] })
  expect(judge(readingAt(10, { connections: back, rejections: earlier }), now)).toBe('cut off')
})

test('a step cuts off a caller without a certificate on the machine of a client', () => {
  const now = readingAt(31, { rejections: attempts('no-certificate', [20, 23, 26, 30.5]), delivered })
  expect(judge(readingAt(10), now)).toBe('cut off')
})
