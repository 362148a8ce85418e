import { existsSync, globSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'

import { expect, test } from 'vitest'

import { anchorsOf, linksOf, pages, read, root } from '../../docs/pages.ts'

const all = [...pages, 'CONTRIBUTING.md', 'ARCHITECTURE.md', 'test/README.md', 'CHANGELOG.md', 'SECURITY.md']

test.each(all)('%s: every link leads to an existing file and heading', (page) => {
  const links = linksOf(page).filter(({ text }) => !/^https?:/.test(text))
  expect(links.map(brokenLink).filter((problem) => problem !== undefined)).toEqual([])
})

test('another page links to every page', () => {
  const targets = all.flatMap((page) => linksOf(page).map(({ text }) => pathOf(page, text)))
  expect(pages.filter((page) => page !== 'README.md' && !targets.includes(page))).toEqual([])
})

test('the index lists every guide', () => {
  const index = 'docs/README.md'
  const forContributors = ['docs/releasing.md', 'docs/recovery-states.md']
  const listed = [index, ...forContributors, ...linksOf(index).map(({ text }) => pathOf(index, text))]
  const others = pages.filter((page) => dirname(page) === 'docs' && !listed.includes(page))
  expect(others).toEqual([])
})

test('each page and heading that the program names exists', () => {
  const source = globSync('src/**/*.{ts,sh}', { cwd: root }).map(read).join('\n')
  const links = source.match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? []
  expect(links).toContain('docs/adopt.md#kubeadm')
  expect(links.flatMap((text) => brokenLink({ page: 'README.md', line: 0, text }) ?? [])).toEqual([])
  const quoted = [...source.matchAll(/"([^"\n]+)" in \$\{manual\('(docs\/[\w-]+\.md)/g)]
  expect(quoted).not.toEqual([])
  for (const { 1: heading = '', 2: page = '' } of quoted)
    expect(read(page).replaceAll('`', '')).toContain(`# ${heading}`)
})

function brokenLink({ page, line, text }: ReturnType<typeof linksOf>[number]): string | undefined {
  const path = pathOf(page, text)
  const anchor = text.split('#')[1]
  if (!existsSync(join(root, path))) return `${page}:${line} ${text}: ${path} does not exist`
  if (anchor === undefined || anchorsOf(path).includes(anchor)) return undefined
  return `${page}:${line} ${text}: ${path} has no such heading`
}

function pathOf(page: string, link: string): string {
  const [path = ''] = link.split('#')
  return path === '' ? page : relative(root, join(root, dirname(page), path))
}
