import { afterAll, beforeAll, test } from 'vitest'

import { newSite, type Site } from '../support/site.ts'
import { follow, type Followed } from './follow.ts'
import { readerAt, type Reader } from './reader.ts'

type PagesOf = (site: Site, reader: Reader) => Record<string, Followed>

/** Defines a test for each page. The pages share a directory and a home, and each continues with the cluster of the previous one. */
export async function followPages(pagesOf: PagesOf): Promise<void> {
  const site = await newSite({ nodes: ['node1', 'node2', 'node3'], cluster: 'prod' })
  const reader = readerAt(site)
  beforeAll(() => reader.moveIn())
  afterAll(() => site.remove())
  test.each(Object.entries(pagesOf(site, reader)))(
    'each command of %s works in the order of the page',
    { timeout: 400_000 },
    (page, expected) => follow(page, reader, expected),
  )
}
