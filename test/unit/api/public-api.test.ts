import { expect, test } from 'vitest'

import * as former from '#api/former-names.ts'
import * as internal from '#api/internal-exports.ts'
import * as api from '../../../src/index.ts'
import { read } from '../../docs/pages.ts'

test('docs/playbooks.md describes each export, except internal ones and old names', () => {
  const explained = [...read('docs/playbooks.md').matchAll(/^- `(\w+)`:/gm)].map(([, name = '']) => name)
  const core = Object.keys(api).filter((name) => !(name in internal) && !(name in former))
  expect(['defineInventory', ...explained].toSorted()).toEqual(core.toSorted())
})
