import { readFileSync } from 'node:fs'

import { Command } from '@commander-js/extra-typings'
import { expect, test } from 'vitest'

import { program } from '#cli/program.ts'
import { leafCommands } from '#cli/unknown-command.ts'
import { withExamples, fullCommandName } from '#session/command-options.ts'
import { referenceOf } from '../../../packaging/reference/commands.ts'
import { manPagesOf } from '../../../packaging/reference/man.ts'
import { markdownOf } from '../../../packaging/reference/markdown.ts'

const root = program('1.2.3', () => {})
const reference = referenceOf(root)
const sections = markdownOf(reference).split(/^### /m)
const manPages = manPagesOf(reference, '1.2.3')

test('docs/commands.md is up to date; if not, run: npm run reference', () => {
  expect(readFileSync(new URL('../../../docs/commands.md', import.meta.url), 'utf8')).toBe(markdownOf(reference))
})

test.each(leafCommands(root).map((command) => [fullCommandName(command), command] as const))(
  '%s is in the reference and in a man page, with all its options',
  (whole, command) => {
    const [, ...words] = whole.split(' ')
    const section = sections.find((text) => text.startsWith(`${words.join(' ')}\n`))
    const manPage = manPages.get(`etcd-deploy-${words[0]}.1`)?.replaceAll('\\-', '-')
    for (const text of [section, manPage]) {
      expect(text).toContain(whole)
      for (const { long = '' } of command.options) expect(text).toContain(long)
    }
  },
)

test('signs in help texts stay text', () => {
  const odd = new Command('etcd-deploy')
  withExamples(odd.command('odd'), ["odd --as 'a\\b'"]).description('.hidden <b> *…*').option('--as <a|b>', 'a | b')
  const markdown = markdownOf(referenceOf(odd))
  expect(markdown).toContain('.hidden \\<b> \\*…\\*')
  expect(markdown).toContain('| `--as <a\\|b>` | a \\| b |')
  const lines = manPagesOf(referenceOf(odd), '1').get('etcd-deploy-odd.1')?.split('\n')
  expect(lines).toContain('\\&.hidden <b> *\\[u2026]*')
  expect(lines).toContain('etcd\\-deploy odd \\-\\-as \\(aqa\\eb\\(aq')
})
