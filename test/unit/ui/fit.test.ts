import { stripVTControlCharacters } from 'node:util'

import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { loadColors, noColors } from '#ui/colors.ts'
import { wordError } from '#ui/errors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { widthOf } from '#ui/text.ts'

const colors = await loadColors(true)
const word = fc.stringMatching(/^[b-d]{3,14},?$/)
const sentence = fc.array(word, { minLength: 1, maxLength: 30, size: 'max' }).map((words) => words.join(' '))
const args = fc.array(fc.oneof(word, fc.constantFrom('--on', 'two  words', "it's")), { maxLength: 14, size: 'max' })

/** What a shell makes of the lines: a backslash joins two of them. */
function joined(text: string): string {
  return text.replaceAll(/ \\\n +/g, ' ')
}

test('an error fits into 80 columns, with all its words, and its command can be pasted', async () => {
  await fc.assert(
    fc.property(sentence, sentence, args, sentence, fc.boolean(), (message, before, words, after, isColored) => {
      const command = suggest`exec ${words}`
      const error = new DeployError({ host: 'node1', message, tried: after, next: `${before}: ${command} (${after})` })
      const text = wordError(error, isColored ? colors : noColors)
      const fitted = stripVTControlCharacters(fit(text, 80))
      for (const line of fitted.split('\n')) expect(widthOf(line), fitted).toBeLessThanOrEqual(80)
      expect(joined(fitted)).toContain(command)
      expect(joined(fitted).split(/\s+/)).toEqual(stripVTControlCharacters(text).split(/\s+/))
    }),
  )
})

test.each([
  "ssh-keygen -R '[10.0.0.1]:22' -f /home/ana/.ssh/known_hosts",
  'systemctl stop etcd && mv /var/lib/etcd/member /var/lib/etcd/member.old && systemctl start etcd && echo done',
  'ETCDCTL_API=2 etcdctl ls --recursive / on a member',
  'patronictl pause --wait',
  'kill -CONT 4711',
  'PASSWORD=x etcd-deploy member add node4 --yes',
  'unknown-program -x /one /two',
])('the command of another program stays in one line: %s', (command) => {
  for (let length = 1; length < 80; length += 3)
    expect(fit(`    ${'x'.repeat(length)} then: ${command}`, 80)).toContain(command)
})

test('a pipe after a suggested command belongs to it', () => {
  const command = `${suggest`snapshot save -`} | gzip > /mnt/copies/a-long-name.db.gz`
  expect(fit(`    to save a packed snapshot, you may run ${command}`, 80)).toContain(command)
})

test('a line continues below its text, and the name of a program in a sentence is a word', () => {
  expect(fit('✖ node1: sudo needs a password\n    next      set it (see ls -l) or go', 26).split('\n')).toEqual([
    '✖ node1: sudo needs a',
    '  password',
    '    next      set it (see',
    '              ls -l) or go',
  ])
})

test('only a terminal limits the width', () => {
  expect([true, false].map((isTTY) => columnsOf({ isTTY, columns: 80 }))).toEqual([80, Infinity])
})
