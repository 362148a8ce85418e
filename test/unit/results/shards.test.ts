import { expect, test } from 'vitest'

import { fullFiles, labTests } from '../../gate/tiers.ts'
import { readResults } from '../../results/record.ts'
import { inShard, labSeconds, parseShard } from '../../results/shards.ts'

test.for([1, 5, 8, 200])('%i shards have each lab file once, and miss an equal time by less than one file', (of) => {
  const [tests, results] = [labTests('full', fullFiles()), readResults()]
  const shards = Array.from({ length: of }, (_, index) => inShard(tests, results, { number: index + 1, of }))
  expect(shards.flat()).toEqual(tests)
  const longest = Math.max(...tests.map((each) => labSeconds([each], results)))
  for (const shard of shards)
    expect(Math.abs(labSeconds(shard, results) - labSeconds(tests, results) / of)).toBeLessThanOrEqual(longest)
})

test.for(['0/4', '5/4', '2', '1/0', ''])('the shard %j is an error, not a run without tests', (text) => {
  expect(() => parseShard(text)).toThrow('from 1/N to N/N')
})
