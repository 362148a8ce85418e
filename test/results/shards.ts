import { LabError } from '../lab/process.ts'
import type { Results, Test } from './record.ts'

export interface Shard {
  /** The first is 1. */
  number: number
  of: number
}

export function parseShard(text: string): Shard {
  const [, number = 0, of = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? []
  if (number < 1 || number > of) throw new LabError(`--shard ${text}: must be one of N shards, from 1/N to N/N`)
  return { number, of }
}

/** Cuts the list into stretches of equal time. So new results move only the tests at their borders to another shard. */
export function inShard<T extends Test>(tests: readonly T[], results: Results, { number, of }: Shard): T[] {
  const length = labSeconds(tests, results) / of
  let end = 0
  return tests.filter((test) => {
    const seconds = labSeconds([test], results)
    end += seconds
    return Math.ceil((end - seconds / 2) / length) === number
  })
}

/** The time for which these tests occupy a lab. One that runs alone occupies both. */
export function labSeconds(tests: readonly Test[], results: Results): number {
  return tests.reduce((sum, { id, isAlone }) => sum + (results[id]?.seconds || usualSeconds) * (isAlone ? 2 : 1), 0)
}

const usualSeconds = 120
