import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

/** Words that make a sentence hard to understand, with plain ones. CONTRIBUTING.md has the glossary. */
const patterns: [RegExp, string][] = [
  [/nobody|somebody|anybody|whoever/, 'name the actor: the user, the host, the member'],
  [/(is|are) there|not there|there already/, 'exists, does not exist'],
  [/go on|goes on|comes? up|put back|taken? back|taken? in|let in|put right/, 'resume, start, roll back, import, fix'],
  [/anew|amid|beneath|afresh|in vain|by now|former|unasked/, 'again, during, below, previous'],
]

/** Lines in which the word is a name or data. */
const allowed = [
  // The key of operation records for a suspended operation.
  'src/engine/operation.ts: beneath',
  'src/observe/parse/claim.ts: beneath',
  // A state in the output of `certs list`.
  'docs/certificates.md: `former`',
  'src/features/certificates/certs/entry.ts: `former`',
]

/** Without the history of messages in CHANGELOG.md. */
const files = execFileSync('git', ['ls-files', '*.md', 'src', 'playbooks', 'inventory.example.ts'], {
  encoding: 'utf8',
})
  .trim()
  .split('\n')
  .filter((file) => /\.(md|ts|sh)$/.test(file) && file !== 'CHANGELOG.md')

test.each(patterns)('messages, comments and pages do not use %s: %s', (pattern) => {
  // Not as a part of a name such as `former-names.ts`, `by_now` or 'former'
  const word = new RegExp(`(?<![\\w./'-])(?:${pattern.source})(?![\\w'-])`, 'i')
  const found = files.flatMap((file) =>
    readFileSync(file, 'utf8')
      .split('\n')
      .flatMap((line, index) => {
        const isAllowed = allowed.some(
          (entry) => file === entry.split(': ')[0] && line.includes(entry.split(': ')[1] ?? ''),
        )
        return word.test(line) && !isAllowed ? [`${file}:${index + 1}: ${line.trim()}`] : []
      }),
  )
  expect(found).toEqual([])
})
