import { expect, test } from 'vitest'

import { firstPace, nextPiece, paceAfter } from '#transfer/pieces.ts'

const sizeBytes = 2 ** 30

/** The seconds for a transfer, in which each command costs 150 ms. Speeds are in MB/s, and `share` is what compression leaves. */
function secondsOf(link: number, gzip: number, share: (offset: number) => number): number {
  let [pace, offset, totalMs] = [firstPace, 0, 0]
  while (offset < sizeBytes) {
    const next = nextPiece(pace, sizeBytes - offset)
    const piece = { ...next, length: Math.min(next.length, sizeBytes - offset) }
    const durationMs = 150 + piece.length / 1000 / (piece.isPacked ? Math.min(gzip, link / share(offset)) : link)
    pace = paceAfter(pace, piece, durationMs)
    offset += piece.length
    totalMs += durationMs
  }
  return totalMs / 1000
}

test.each([
  ['a fast link', 200, 60, 0.3],
  ['a link that is a little faster than gzip', 35, 25, 0.3],
  ['a slow link', 2.5, 60, 0.3],
  ['a slow link and encrypted values', 2.5, 25, 1],
  ['a slow link and a database of free pages', 2.5, 150, 0.01],
  ['a host with a busy processor', 10, 3, 0.3],
])('with %s, a transfer is almost as fast as in the better way alone', (_, link, gzip, share) => {
  const best = sizeBytes / 1e6 / Math.max(link, Math.min(gzip, link / share))
  expect(secondsOf(link, gzip, () => share)).toBeLessThan(1.1 * best + 7)
})

test('a slow first piece does not make a fast link compress the whole file', () => {
  let pace = paceAfter(firstPace, { length: 2 ** 23, isPacked: false }, 800)
  const ways = Array.from({ length: 6 }, () => {
    const piece = nextPiece(pace, sizeBytes)
    pace = paceAfter(pace, piece, piece.length / (piece.isPacked ? 20_000 : 100_000))
    return piece.isPacked
  })
  expect(ways.slice(-2)).toEqual([false, false])
})

test('compression begins later if only the rest of the file gains from it', () => {
  expect(secondsOf(2.5, 60, (offset) => (offset < 2 ** 26 ? 1 : 0.1))).toBeLessThan(sizeBytes / 2.5e6 / 2)
})
