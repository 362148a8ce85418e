import { expect, test } from 'vitest'

import { checkRemainingData } from '#features/members/repair.ts'
import { compareHashes, type Hashes } from '#observe/integrity/compare-hashes.ts'
import { integrityOf } from '#preflight/data/differing.ts'
import { cluster, host } from '../samples.ts'

/** A word for each member: its hash, or `-` without one. `c`: another compaction. `b`: behind another member. */
function hashes(words: string): Hashes {
  const members = words.split(' ').map((word, index) => {
    const name = `node${index + 1}`
    if (word === '-') return { name, why: 'no answer' }
    return {
      name,
      hash: BigInt(word.charAt(0)),
      compactRevision: word.endsWith('c') ? 5n : 0n,
      isBehind: word.endsWith('b'),
    }
  })
  return { revision: 9n, members }
}

test.each([
  ['1', 'equal', []],
  ['1 1 1', 'equal', []],
  ['2 1 1', 'differs', ['node1']],
  ['1 2 1 2 1', 'differs', ['node2', 'node4']],
  ['1 1 1 2 -', 'differs', ['node4']],
  ['1b 1b 1', 'differs', ['node3']],
  ['1b 1 2', 'differs', ['node3']],
  ['1c 1c 2b', 'differs', ['node3']],
  ['1 2', 'no-majority', []],
  ['1 2 3', 'no-majority', []],
  ['1 1 2 - -', 'no-majority', []],
  ['1 1 -', 'incomplete', []],
  ['1 1 2c', 'incomplete', []],
  ['- - -', 'incomplete', []],
])('the hashes %s give the verdict %s', (words, verdict, differing) => {
  expect(compareHashes(hashes(words))).toMatchObject({ verdict, differing })
})

test('of two members that differ, one must leave before the other is replaced', () => {
  expect(integrityOf(hashes('1 2 1 2 1')).next.join()).toMatch(/remove node4.*replace node2.*add node4/)
})

test.each([
  ['1 1 1', true],
  ['2 1 1', true],
  ['- 1 1', true],
  ['2 1', true],
  ['1 1 -', true],
  ['1 2 1', false],
  ['- 1 2', false],
  ['1 2 -', false],
])('with the hashes %s, node1 may be replaced: %s', (words, may) => {
  const of = cluster()
  const hosts = new Map(of.nodes.map(({ name }) => [name, host(of, name)]))
  expect(checkRemainingData(hashes(words), 'node1', { hosts })).toHaveLength(may ? 0 : 1)
})

test.each([
  ['1 2 1 1 1', 'etcd-deploy member replace node2'],
  ['- 2 1 1 1', 'etcd-deploy member remove node2'],
])('with the hashes %s, the refusal to replace node1 advises %s', (words, advice) => {
  const [problem] = checkRemainingData(hashes(words), 'node1', { hosts: new Map() })
  expect(problem?.error.next[0]).toBe(advice)
})
