import { expect, test } from 'vitest'

import { completions } from '#cli/completions.ts'
import { program } from '#cli/program.ts'
import { referenceOf } from '../../../packaging/reference/commands.ts'
import { below, misuse, nameOf } from '../../docs/parse-call.ts'
import { optionsOf } from './options-of.ts'

const login = ['--user ops --key=id --sudo env:PW', '--ssh-user ops --ssh-key id --ssh-sudo env:PW'] as const
const spellings: [command: string, released: string, present: string][] = [
  ['init', ...login],
  ['adopt', ...login],
  ['adopt', '--output --user', '--out=--user'],
  ['state fetch', ...login],
  ['state restore copies', '--user ops --key id', '--ssh-user ops --ssh-key id'],
  ['certs export app --format p12', '--password-env PW', '--password env:PW'],
  ['certs export app --format p12', '--password-file env:x', '--password file:env:x'],
  ['certs import-ca', '--cert c --key k --passphrase-env PW', '--ca-cert c --ca-key k --passphrase env:PW'],
  ['certs import-ca', '--passphrase-file prompt', '--passphrase file:prompt'],
  ['rotate-certs --ca', '--without a --without b', '--allow-undelivered a,b'],
  ['tls enable --allow-undelivered a', '--without b', '--allow-undelivered b'],
  ['auth enable', '--without a,b', '--allow-undelivered a,b'],
  ['history', '--last 7', '--limit 7'],
]
const root = program('0.0.0', () => {})
const described = referenceOf(root).groups.flatMap(({ topics }) => topics.flatMap(({ commands }) => commands))

test.each(spellings)('%s %s means %s', async (command, released, present) => {
  expect(await optionsOf(`${command} ${released}`)).toEqual(await optionsOf(`${command} ${present}`))
})

test.each(spellings)('help, completion and reference of %s hide %s', async (line, released, present) => {
  const command = below(root).findLast((each) => `${line} `.startsWith(`${nameOf(each)} `)) ?? root
  for (const text of [
    command.helpInformation(),
    await completions(root, 'bash', [...line.split(' '), '--']),
    JSON.stringify(described.find(({ name }) => name === nameOf(command))),
  ]) {
    expect(flagsIn(text)).toContain(flagsIn(present)[0])
    for (const flag of flagsIn(released)) expect(flagsIn(text)).not.toContain(flag)
  }
})

test.each([
  ['history --last 0', 'is invalid'],
  ['init --user a --ssh-user b', 'given twice'],
  ['certs import-ca --passphrase-env A --passphrase-file b', 'given twice'],
  ['monitoring --out a --output a', 'unknown option'],
])('%s is a usage error', async (line, message) => {
  expect((await misuse(line.split(' ')))?.message).toContain(message)
})

function flagsIn(text: string): string[] {
  return text.match(/--[\w-]+/g) ?? []
}
