import type { CommandUnknownOpts } from '@commander-js/extra-typings'
import { describe, expect, test } from 'vitest'

import { program } from '#cli/program.ts'
import { leafCommands } from '#cli/unknown-command.ts'
import { commandTraits, declaredCommands } from '#engine/command-traits.ts'
import { fullCommandName } from '#session/command-options.ts'

function helpOf(command: CommandUnknownOpts): string {
  let text = ''
  command.configureOutput({ writeOut: (part) => void (text += part) }).outputHelp()
  return text
}

const all = leafCommands(program('0.0.0', () => {})).map((command) => ({
  name: fullCommandName(command).replace('etcd-deploy ', ''),
  command,
}))

test('lists the documented commands', () => {
  expect(all.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['up', 'plan', 'status', 'restart', 'down', 'snapshot save', 'exec', 'logs']),
  )
})

describe.each(all.map(({ name, command }) => [name, command] as const))('%s --help', (name, command) => {
  const help = helpOf(command)
  const examples = [...help.matchAll(/^ {2}\$ etcd-deploy (.*)$/gm)].map(([, line = '']) => line)

  test('fits 80 columns', () => {
    expect(help.split('\n').filter((line) => line.length > 80)).toEqual([])
  })

  test('has examples of this command with valid options', () => {
    expect(examples.length).toBeGreaterThan(0)
    const known = command.options.flatMap(({ long, short }) => [long, short])
    for (const example of examples) {
      expect(example.startsWith(name), example).toBe(true)
      for (const option of (example.split(/ \| | -- /)[0] ?? '').split(' ').filter((word) => /^-./.test(word)))
        expect(known, example).toContain(option.split('=')[0])
    }
  })
})

test('each command is declared with its kind, and each variant is an option of its command', () => {
  const names = all.map(({ name }) => name)
  const variants = all.flatMap(({ name, command }) => command.options.map(({ long }) => `${name} ${long}`))
  const declared = [...declaredCommands().keys()].filter((name) => !variants.includes(name))
  expect(declared.toSorted()).toEqual(names.toSorted())
})

test.each(all.filter(({ name }) => commandTraits(name).needs !== 'nothing'))(
  '$name has the common options',
  ({ name, command }) => {
    const help = helpOf(command)
    const taken = [
      '--yes',
      '--inventory',
      ...(commandTraits(name).needs === 'the inventory' ? [] : ['--json', '--verbose']),
    ]
    for (const option of taken) expect(help).toContain(option)
  },
)

test.each(['backup', 'snapshot'])('the help of %s names every command that restores', (word) => {
  const [help] = program('0.0.0', () => {})
    .commands.filter((each) => each.name() === word)
    .map(helpOf)
  const restoring = all.filter(({ name }) => /restore|recover/.test(name))
  expect(restoring).not.toEqual([])
  for (const { name } of restoring) expect(help).toContain(name)
})
