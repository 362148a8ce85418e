import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'

import { placementLosses, placementText, zoneLosses, zonesGivenUp, type PlacedVoter } from '#etcd/zones.ts'
import { runs } from '../../long-run.ts'

/** `aabbc` has two voters in the zones a and b, and one in c. */
function placed(zones: string): PlacedVoter[] {
  return zones.split('').map((zone, index) => ({ name: `n${index}`, zone, health: 'healthy' }))
}

const clusters = fc
  .array(
    fc.record({
      zone: fc.constantFrom('a', 'b', 'c', 'd'),
      health: fc.constantFrom('healthy', 'healthy', 'healthy', 'down', 'unknown' as const),
      cutFrom: fc.array(
        fc.nat(6).map((index) => `n${index}`),
        { maxLength: 1 },
      ),
    }),
    { minLength: 1, maxLength: 7 },
  )
  .map((voters) => voters.map((voter, index) => ({ ...voter, name: `n${index}` })))

describe('the survival of zones', () => {
  test('is plain counting while all links work', async () => {
    const property = fc.property(clusters, (withLinks) => {
      const voters = withLinks.map(({ name, zone, health }) => ({ name, zone, health }))
      const expected = [...new Set(voters.map(({ zone }) => zone))].map((zone) => {
        const left = voters.filter((voter) => voter.zone !== zone && voter.health === 'healthy').length
        return { zone, votesLeft: left, isSurvived: 2 * left > voters.length }
      })
      expect(zoneLosses(voters)).toMatchObject(expected)
    })
    await fc.assert(property, { numRuns: runs(3000) })
  })

  test('needs a majority outside the zone that is healthy, and whose voters all reach each other', async () => {
    const property = fc.property(clusters, (voters) => {
      const groups = Array.from({ length: 2 ** voters.length }, (_, bits) =>
        voters.filter((__, index) => (bits >> index) % 2 === 1),
      )
      const quorums = groups.filter(
        (group) =>
          2 * group.length > voters.length &&
          group.every(
            (one) =>
              one.health === 'healthy' && group.every((other) => other === one || !one.cutFrom.includes(other.name)),
          ),
      )
      for (const { zone, isSurvived } of zoneLosses(voters))
        expect(isSurvived).toBe(quorums.some((group) => group.every((voter) => voter.zone !== zone)))
    })
    await fc.assert(property, { numRuns: runs(3000) })
  })

  test('counts a voter without a zone as lost with each zone', () => {
    const voters = [...placed('abc'), { name: 'stranger', health: 'healthy' as const }]
    expect(zoneLosses(voters).map(({ isSurvived }) => isSurvived)).toEqual([false, false, false])
  })
})

test.each([
  ['aabbc', 'survives the loss of any one zone (a: 2, b: 2, c: 1)'],
  ['aaabc', expect.stringMatching(/^cannot survive the loss of zone a \(.*3 votes/)],
  ['aabc', expect.stringMatching(/^cannot survive the loss of zone a \(/)],
  ['aab', expect.stringMatching(/zone a \(.*three zones/)],
  ['aabb', expect.stringMatching(/zone a or b \(.*three zones/)],
  ['aaa', expect.stringMatching(/zone a \(.*three zones/)],
])('the placement %s is described', (zones, text) => {
  expect(placementText(placed(zones))).toEqual(text)
})

test.each([
  ['aabbc', 'abc', []],
  ['aabbc', 'aab', ['a']],
  ['aabbc', 'aabc', ['a']],
  ['abc', 'aabbc', []],
  ['abc', 'aabc', ['a']],
  ['aab', 'aabb', ['b']],
  ['aab', 'aabc', []],
  ['a', 'ab', []],
  ['abc', 'abcddd', ['d']],
])('from %s to %s gives up %j', (before, after, zones) => {
  expect(zonesGivenUp(placementLosses(placed(before)), placementLosses(placed(after)))).toEqual(zones)
})
