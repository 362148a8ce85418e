import { describe, expect, test } from 'vitest'

import { durationMs, goDuration } from '#base/duration.ts'
import { byteCount } from '#base/size.ts'
import { daysOf } from '#session/options.ts'

describe('durations', () => {
  test.each([
    ['100ms', 100],
    ['1h', 3_600_000],
    ['1h30m', 5_400_000],
    ['1.5h', 5_400_000],
    ['.5s', 500],
    ['1.1s', 1100],
    ['250us', 0.25],
    ['250µs', 0.25],
    ['7ns', 0.000007],
    ['0', 0],
    ['0s', 0],
    ['1.s', 1000],
    ['007d', 604_800_000],
    ['1w2d', 777_600_000],
    ['1h 30min', 5_400_000],
    [' 5 Minutes ', 300_000],
    ['24H', 86_400_000],
    ['1 month', 2_629_800_000],
  ])('%s is %d ms', (text, ms) => {
    expect(durationMs(text)).toBe(ms)
  })

  test.each(['', '100', '1M', '1 fortnight', '1,5h', '-1s', '1h30', 's', '1s!', '1m1', '1e3s', '.s', '2562048h'])(
    '%j is none',
    (text) => {
      expect(durationMs(text)).toBeUndefined()
    },
  )

  test('a duration is formatted for Go in its largest whole unit', () => {
    const texts = ['7d', '100h', '1h30m', '90s', '1.5s', '250us'].map((text) => goDuration(durationMs(text) ?? NaN))
    expect(texts).toEqual(['168h', '100h', '90m', '90s', '1500ms', '0.25ms'])
  })

  test('options that take days also take a duration of whole days', () => {
    expect(['30', ' 30d ', '720h', '2w', '0', '36500'].map(daysOf)).toEqual([30, 30, 30, 14, 0, 36_500])
    expect(['', '6m', '1.5', '-1', '36501'].flatMap((text) => daysOf(text) ?? [])).toEqual([])
  })
})

describe('sizes', () => {
  test.each([
    ['8GiB', 8_589_934_592],
    ['8GB', 8_000_000_000],
    ['1.5MiB', 1_572_864],
    ['512 MiB', 536_870_912],
    ['1TiB', 1_099_511_627_776],
    ['64kB', 64_000],
    ['64KiB', 65_536],
    ['8Gi', 8_589_934_592],
    ['8 gib ', 8_589_934_592],
    ['4.1GB', 4_100_000_000],
    ['1.1GiB', 1_181_116_006],
    ['2097152', 2_097_152],
    ['2097152B', 2_097_152],
  ])('%s is %d bytes', (text, bytes) => {
    expect(byteCount(text)).toBe(bytes)
  })

  test.each(['', '8G', '1,5GiB', 'GiB', '-1GiB', '0.3B', '1e9', '9999999TiB'])('%j is not a size', (text) => {
    expect(byteCount(text)).toBeUndefined()
  })
})
