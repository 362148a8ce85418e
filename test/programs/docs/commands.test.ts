import type { CommanderError } from '@commander-js/extra-typings'
import { describe, expect, test } from 'vitest'

import { releaseUrls } from '#binaries/release.ts'
import manifest from '../../../package.json' with { type: 'json' }
import { commandLines } from '../../docs/command-lines.ts'
import { blocksOf, inlineCode, pages, type Placed } from '../../docs/pages.ts'
import { commandNames, misuse } from '../../docs/parse-call.ts'
import { shellCalls } from '../../docs/shell-calls.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

const names = commandNames()
const firstWords = new Set(names.map((name) => name.split(' ')[0]))
/** A message of etcd that looks like a command. */
const quoted = ['member count is unequal']

/** These call no program. */
const lines = pages.flatMap(commandLines).filter(({ text }) => !/^(alias|export) /.test(text))

describe.each(lines)('$page:$line $text', ({ text }) => {
  const calls = shellCalls(text)

  test('the shell calls the expected programs', () => {
    expect(calls).not.toEqual([])
    const ours = text.match(/\betcd-deploy(?= [a-z-])/g) ?? []
    expect(calls.filter(([program]) => program === 'etcd-deploy')).toHaveLength(ours.length)
  })

  test('the program accepts it unchanged', async () => {
    for (const [program = '', ...words] of calls) {
      if (program === 'etcd-deploy') expect(await misuse(words)).toBeUndefined()
      if (program === 'npm' && words[0] === 'run') expect(Object.keys(manifest.scripts)).toContain(words[1])
    }
  })
})

test('commands are only in blocks marked sh or crontab', () => {
  expect(commandLines('README.md').map(({ text }) => text)).toEqual(
    expect.arrayContaining(['npm run demo', 'etcd-deploy up', 'etcd-deploy status']),
  )
  const others = pages.flatMap(blocksOf).filter(({ language }) => !['sh', 'crontab'].includes(language))
  expect(others.filter(({ text }) => /^(\$ )?(etcd-deploy|npx|npm) /m.test(text))).toEqual([])
})

test.each(pages)('%s: all mentioned commands and options exist', async (page) => {
  const wrong: string[] = []
  for (const { line, text, whole } of inlineCode(page).flatMap(mentions)) {
    const problem = await misuse(text.split(' '))
    if (problem !== undefined && !(isShort(text, problem) && (!whole || isName(text))))
      wrong.push(`${page}:${line} \`${text}\`: ${problem.message}`)
  }
  expect(wrong).toEqual([])
})

test('the guide for a mirror downloads the same files as etcd-deploy', () => {
  const fetched = commandLines('docs/air-gapped.md').flatMap(({ text }) => /^curl -LO (.*)$/.exec(text)?.[1] ?? [])
  expect(fetched).toEqual(Object.values(releaseUrls({ kind: 'official' }, { version: usualRelease, arch: 'amd64' })))
})

/** `whole` is true for a complete command that begins with `etcd-deploy`. */
function mentions({ text, ...at }: Placed): (Placed & { whole: boolean })[] {
  const typed = /^(?:eval "\$\()?(?:npx )?etcd-deploy ([^)]+)/.exec(text)?.[1]
  const words = typed ?? text
  if (typed === undefined && !firstWords.has(words.split(' ')[0])) return []
  if (quoted.includes(words) || words.endsWith(' …')) return []
  return alternatives(words).map((each) => ({ ...at, text: each, whole: typed !== undefined }))
}

/** `certs list|issue` stands for two commands. */
function alternatives(words: string): string[] {
  const [, before = '', choice = '', after = ''] = /^(.* )?(\S+\|\S+)(.*)$/.exec(words) ?? []
  return choice === '' ? [words] : choice.split('|').map((each) => `${before}${each}${after}`)
}

/** A sentence may mention a command without its arguments, or an option without its value. */
function isShort(words: string, { code }: Partial<CommanderError>): boolean {
  if (isName(words)) return true
  if (code === 'commander.optionMissingArgument') return /--\S+$/.test(words)
  return code === 'commander.missingArgument' || code === 'commander.missingMandatoryOptionValue'
}

/** Checks whether this is the name of a command or of a group of commands. */
function isName(words: string): boolean {
  return names.some((name) => name === words || name.startsWith(`${words} `))
}
