import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'

import { beforeAll, expect, test } from 'vitest'

import { exitCode } from '#base/errors.ts'
import type { Comparison } from '../../../simulation/plans/compare.ts'
import { edits } from '../../../simulation/plans/edits.ts'

let comparisons: Record<string, Comparison>

beforeAll(async () => {
  const program = join(import.meta.dirname, '../../../simulation/plans/main.ts')
  comparisons = JSON.parse((await promisify(execFile)(process.execPath, [program])).stdout) as typeof comparisons
}, 180_000)

const cases = Object.entries(edits).map(([name, { expected }]) => ({ name, expected }))

test.each(cases.filter(({ expected }) => Array.isArray(expected)))(
  'after $name, the commands of the plan make its changes, and leave nothing to do',
  ({ name, expected }) => {
    const { plan, planned, made, exitCodes } = comparisons[name] as Comparison
    expect(plan).toMatchObject({ exitCode: exitCode.differs, hasChanged: false })
    expect(planned.map(({ command }) => command)).toEqual(expected)
    expect(made).toEqual(planned)
    expect(new Set(exitCodes)).toEqual(new Set([exitCode.done]))
  },
)

test.each(cases.filter(({ expected }) => !Array.isArray(expected)))('plan refuses $name', ({ name, expected }) => {
  expect(comparisons[name]?.plan).toMatchObject({ exitCode: exitCode.refused, codes: [expected], hasChanged: false })
})
