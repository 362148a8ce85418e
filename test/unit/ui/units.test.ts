import { expect, test } from 'vitest'

import { amountText, bytesText, durationText, secondsText, expiryText, validityText } from '#ui/units.ts'

test.each([
  [0, '0 bytes'],
  [999, '999 bytes'],
  [1024, '1.0 KiB'],
  [22 * 2 ** 20, '22.0 MiB'],
  [123.4 * 2 ** 20, '123 MiB'],
  // '8GiB' in the inventory.
  [8_589_934_592, '8.0 GiB'],
])('%d bytes', (bytes, text) => {
  expect(bytesText(bytes)).toBe(text)
})

test.each([
  [0, '0.0 s'],
  [849, '0.8 s'],
  [9_949, '9.9 s'],
  [9_990, '10 s'],
  [65_000, '1 min 5 s'],
  [7_440_000, '2 h 4 min'],
])('%d ms', (durationMs, text) => {
  expect(durationText(durationMs)).toBe(text)
})

test('the duration of a running step is shown in whole seconds', () => {
  expect(secondsText(3_400)).toBe('3 s')
  expect(secondsText(65_000)).toBe('1 min 5 s')
})

test('an amount shows its unit only once if both numbers have the same', () => {
  expect(amountText(12.3 * 2 ** 20, 61 * 2 ** 20)).toBe('12.3 of 61.0 MiB')
  expect(amountText(900, 61 * 2 ** 20)).toBe('900 bytes of 61.0 MiB')
  expect(amountText(900 * 2 ** 10, undefined)).toBe('900 KiB')
})

test.each([
  ['2030-01-10T12:00:00Z', 9, '9d', 'expires in 9 days (2030-01-10)'],
  ['2030-01-01T05:30:00Z', 0, '5h', 'expires in less than a day (2030-01-01T05:30:00Z)'],
  ['2029-12-31T23:59:57Z', -1, 'expired', 'has expired (2029-12-31T23:59:57Z)'],
])('a certificate that ends at %s has neither 0 nor -1 days left', (notAfter, daysLeft, cell, sentence) => {
  expect(validityText(['2031-01-01T00:00:00Z', notAfter], '2030-01-01T00:00:00Z')).toBe(cell)
  expect(expiryText(daysLeft, notAfter)).toBe(sentence)
})
