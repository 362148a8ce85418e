import { expect, test } from 'vitest'

import { pages, read } from '../../docs/pages.ts'

const references = new Set(['docs/commands.md', 'docs/inventory.md', 'docs/troubleshooting.md'])

test('the manual without its references has fewer than 25,000 words, counted like wc -w', () => {
  const guides = pages.filter((page) => page.startsWith('docs/') && !references.has(page))
  expect(guides.flatMap((page) => read(page).match(/\S+/g) ?? []).length).toBeLessThan(25_000)
})
