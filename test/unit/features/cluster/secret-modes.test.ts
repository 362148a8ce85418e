import { expect, test } from 'vitest'

import { excessBits, type FileAccess } from '#features/cluster/secret-files/modes.ts'

const usual = { isMounted: false, isBesideInventory: true, hasDefaultGroup: true, isReachable: true }
const elsewhere = { isBesideInventory: false }

test.each<[string, number, Partial<FileAccess>, number]>([
  ['a private file', 0o600, {}, 0],
  ['the usual mode of a new file', 0o644, {}, 0o077],
  ['the same in a private directory', 0o644, { isReachable: false }, 0o077],
  ['the default group', 0o640, {}, 0o077],
  ['a group that the user has chosen', 0o640, { hasDefaultGroup: false }, 0],
  ['all users besides that group', 0o644, { hasDefaultGroup: false }, 0o007],
  ['a mounted file', 0o644, { isMounted: true }, 0],
  ['a file elsewhere', 0o644, elsewhere, 0o077],
  ['a file elsewhere, for a group', 0o640, elsewhere, 0],
  ['a file elsewhere, in a private directory', 0o644, { ...elsewhere, isReachable: false }, 0],
])('%s', (_, mode, access, bits) => {
  expect(excessBits({ ...usual, mode, ...access })).toBe(bits)
})
