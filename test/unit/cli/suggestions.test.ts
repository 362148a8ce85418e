import { globSync, readFileSync } from 'node:fs'

import { parse } from '@babel/parser'
import { isFunction, traverse, type Node } from '@babel/types'
import { expect, test } from 'vitest'

import { storedSuggestion } from '#base/suggest.ts'
import { readCommandLine } from '#cli/command-line.ts'
import { program } from '#cli/program.ts'
import { commandNames, misuse } from '../../docs/parse-call.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

// The tests on the lab also parse each suggestion that a run prints, with its real values: see run-cli.ts.

interface Found {
  place: string
  /** The text, with a `1` for each value. */
  text: string
  /** The function that gets the text. */
  tag?: string | undefined
  isInFunction: boolean
}

const undoFormat = 'etcd-deploy keys restore 1'
const all = globSync(['src/**/*.ts', 'playbooks/*.ts']).flatMap(textsOf)
const suggestions = all.filter(({ tag }) => tag === 'suggest' || tag === 'suggestAsIs')

test('each suggestion parses with the real command line', async () => {
  const lines = new Map(
    suggestions
      .filter(({ text }) => !text.startsWith('1'))
      .map(({ place, tag, text }) => [tag === 'suggest' ? text.replace(/ -- |$/, ' -i staging.ts$&') : text, place]),
  )
  const wrong: string[] = []
  for (const [line, place] of lines) {
    const problem = await misuse(line.split(' '))
    // A value may be a list of options, or nothing.
    const isOfValue = / 1\b/.test(line) && /excessArguments|invalidArgument/.test(String(Object(problem).code))
    if (problem !== undefined && !isOfValue) wrong.push(`${place}: ${line}: ${problem.message}`)
  }
  expect(lines.size).toBeGreaterThan(100)
  expect(wrong).toEqual([])
})

test.each([
  '--check --diff',
  '--limit node1 --auto-approve',
  '-o json --nope',
  `--version ${usualRelease} a b`,
  '-i a.ts -f b.ts',
  '-f',
])('the hint of each command for %s parses', { timeout: 60_000 }, async (options) => {
  const root = program('0.0.0', () => {})
  for (const name of commandNames()) {
    const line = readCommandLine(root, `${name} ${options}`.split(' '))
    const hint = 'error' in line ? /: (etcd-deploy .*)/.exec(line.error)?.[1] : undefined
    expect(hint && (await misuse(storedSuggestion(hint))), hint).toBeUndefined()
  }
})

test('no suggestion is built before the inventory is known', () => {
  expect(suggestions.filter(({ tag, isInFunction }) => tag === 'suggest' && !isInFunction)).toEqual([])
})

test('no text has a command that suggest has not built', () => {
  // The exceptions name a command without advising it, as in "written by etcd-deploy adopt".
  const command = new RegExp(`(?<!\\b(by|of|last run) |\`)etcd-deploy (${commandNames().join('|')})\\b(?! runs)`)
  const typed = all.filter(
    ({ place, text }) => command.test(text) && !place.startsWith('src/cli/') && text !== undoFormat,
  )
  expect(typed.map(({ place, text }) => `${place}: ${text}`)).toEqual([])
})

// test/unit/docs/links.test.ts checks that these pages and their headings exist.
test('each text names a page by its path in the installation', () => {
  const naming = all.filter(({ text }) => /docs\/[\w-]+\.md/.test(text))
  expect(naming.length).toBeGreaterThan(20)
  expect(naming.filter(({ tag }) => tag !== 'manual')).toEqual([])
})

function textsOf(file: string): Found[] {
  const source = readFileSync(file, 'utf8')
  if (!/etcd-deploy |suggest|docs\//.test(source)) return []
  const found: Found[] = []
  traverse(parse(source, { sourceType: 'module', plugins: ['typescript'] }), (node, ancestors) => {
    const text = textOf(node)
    if (text === undefined) return
    const parent = ancestors.at(-1)?.node
    const taker = parent && ('tag' in parent ? parent.tag : 'callee' in parent ? parent.callee : undefined)
    const tag = taker?.type === 'Identifier' ? taker.name : undefined
    const isInFunction = ancestors.some((each) => isFunction(each.node))
    found.push({ place: `${file}:${node.loc?.start.line}`, text, tag, isInFunction })
  })
  return found
}

function textOf(node: Node): string | undefined {
  if (node.type === 'StringLiteral') return node.value
  return node.type === 'TemplateLiteral' ? node.quasis.map(({ value }) => value.cooked).join('1') : undefined
}
