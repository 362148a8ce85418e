import { expect, test } from 'vitest'

import { listedOnce } from '#observe/disk/listed-once.ts'

/** Each letter is a file, and names its writer. */
test.each([
  ['separate disks', { a: 'a', b: 'b' }, { a: 'a', b: 'b' }],
  ['one share', { a: 'ab', b: 'ab' }, { a: 'a', b: 'b' }],
  ['a share whose other host is lost', { a: 'abc', b: 'abc' }, { a: 'ac', b: 'b' }],
  ['a share of only two hosts', { a: 'a', b: 'bc', c: 'bc' }, { a: 'a', b: 'b', c: 'c' }],
])('lists each file of %s once', (_, listed, expected) => {
  const listings = new Map(Object.entries(listed).map(([host, files]) => [host, files.split('')]))
  const kept = listedOnce(listings, (file) => ({ key: file, writer: file }))
  expect(Object.fromEntries([...kept].map(([host, files]) => [host, files.join('')]))).toEqual(expected)
})
