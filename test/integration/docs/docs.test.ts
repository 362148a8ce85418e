import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { commandLines } from '../../docs/command-lines.ts'
import { pages } from '../../docs/pages.ts'
import { labReset, labUp } from '../../lab/lab.ts'
import { certificates } from './certificates.ts'
import { everyDay } from './every-day.ts'
import { follow, outdated, type Followed } from './follow.ts'
import { guides } from './guides.ts'
import { members } from './members.ts'
import { readerAt, type Reader } from './reader.ts'
import { newSite, type Site } from '../support/site.ts'

type PagesOf = (site: Site, reader: Reader) => Record<string, Followed>

/** Each group has its own directory and home. Each of its pages continues with the cluster of the previous page. */
const groups = await Promise.all([group(everyDay), group(guides), group(certificates), group(members)])
const all = groups.flatMap(({ followed }) => followed)

afterAll(() => groups.forEach(({ site }) => site.remove()))

test('every page with commands is followed, and no expectation is about a command that no page has', () => {
  expect(all.map(([page]) => page).toSorted()).toEqual(pages.filter((page) => commandLines(page).length > 0).toSorted())
  expect(all.flatMap(([page, followed]) => outdated(page, followed))).toEqual([])
})

for (const { reader, followed } of groups)
  describe('each command works in the order of the page', () => {
    beforeAll(async () => {
      await labUp({ hosts: 5 })
      reader.moveIn()
    })
    afterAll(() => labReset(['node1', 'node2', 'node3', 'node4', 'node5']))

    test.each(followed)('%s', { timeout: 600_000 }, (page, expected) => follow(page, reader, expected))
  })

async function group(pagesOf: PagesOf) {
  const site = await newSite({ nodes: ['node1', 'node2', 'node3'], cluster: 'prod' })
  const reader = readerAt(site)
  return { site, reader, followed: Object.entries(pagesOf(site, reader)) }
}
