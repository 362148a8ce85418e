import { expect, test } from 'vitest'

import { withCurrentFields } from '#features/cluster/run/command.ts'
import { playbookProblems } from '#features/cluster/run/validate-playbook.ts'

const probe = { name: 'chrony', script: { text: ':' } }
const next = () => []
const playbookOf = (step: object) => ({
  name: 'mine',
  stages: [{ name: 'done', reached: () => true, steps: [{ name: 'files', next, ...step }] }],
})

test('converts the field names of the first release', () => {
  const read = withCurrentFields(playbookOf({ look: probe, alone: true }))
  expect(read).toMatchObject({ stages: [{ steps: [{ name: 'files', next, probe, barrier: true }] }] })
  expect(playbookProblems(read)).toEqual([])
})

test('converts the field `want` of a stage', () => {
  const read = withCurrentFields({ name: 'old', stages: [{ ...playbookOf({}).stages[0], want: next }] })
  expect(read).toMatchObject({ stages: [{ desired: next }] })
  expect(playbookProblems(read)).toEqual([])
})

test.each([[playbookOf({ probe })], [undefined], [{ stages: 'none' }], [{ stages: [undefined, { steps: 3 }] }]])(
  '%#: returns other values unchanged',
  (exported) => {
    expect(withCurrentFields(exported)).toBe(exported)
  },
)
