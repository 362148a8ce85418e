import { expect, onTestFinished, test } from 'vitest'

import { commandLines } from '../../docs/command-lines.ts'
import { pages } from '../../docs/pages.ts'
import { signer } from '../signer/page.ts'
import { newSite } from '../support/site.ts'
import { addresses } from './addresses.ts'
import { auth } from './auth.ts'
import { certificates } from './certificates.ts'
import { emergencies } from './emergencies.ts'
import { everyDay } from './every-day.ts'
import { outdated } from './follow.ts'
import { guides } from './guides.ts'
import { members } from './members.ts'
import { readerAt } from './reader.ts'
import { restores } from './restores.ts'
import { sharedState } from './shared-state.ts'
import { tutorial } from './tutorial.ts'
import { undo } from './undo.ts'
import { upgrades } from './upgrades.ts'

test('every page with commands is followed, and no expectation is about a command that no page has', async () => {
  const site = await newSite({ nodes: ['node1'] })
  onTestFinished(() => site.remove())
  const all = [
    addresses,
    auth,
    certificates,
    emergencies,
    everyDay,
    guides,
    members,
    restores,
    sharedState,
    signer,
    tutorial,
    undo,
    upgrades,
  ].flatMap((pagesOf) => Object.entries(pagesOf(site, readerAt(site))))
  // copies.test.ts runs the two pages that need an off-site store.
  expect([...all.map(([page]) => page), 'docs/copies.md', 'docs/production.md'].toSorted()).toEqual(
    pages.filter((page) => commandLines(page).length > 0).toSorted(),
  )
  expect(all.flatMap(([page, followed]) => outdated(page, followed))).toEqual([])
})
