import type { CommandUnknownOpts } from '@commander-js/extra-typings'

import { typedCommand } from '#base/suggest.ts'
import { fullCommandName } from '#session/command-options.ts'
import { isArgument, isUnknownWord, optionOf, commandLineWords, type Word } from './words.ts'

/** Whether the program accepts this command line. */
export type Parses = (args: readonly string[]) => boolean

/**
 * Explains an unknown option that people know from other tools, such as Ansible's `--limit` for our `--on`. It suggests
 * a whole corrected command only if that parses, as the line may have further mistakes. `words` are the arguments and
 * options after the command's name, each option together with its value. `rest` is `--` and all after it.
 */
export function foreignOption(
  command: CommandUnknownOpts,
  words: readonly Word[],
  rest: readonly string[],
  parses: Parses,
): [message: string, next: string] | undefined {
  const index = words.findIndex(isUnknownWord)
  const flag = words[index]?.flag
  if (flag === undefined) return undefined
  const unknown = `unknown option '${flag}'`
  const hint = translate(command, words, index)?.hint
  if (hint !== undefined) {
    const line = [...translateLine(command, words), ...rest]
    return [unknown, parses(line) ? `did you mean: ${typedCommand(line)}` : hint]
  }
  if (flag === '--dry-run') {
    const name = pathOf(command).join(' ')
    const preview = plannedCommands.includes(name)
      ? '; after an edit of the inventory, the command plan previews it'
      : ''
    return [unknown, `${name} has no dry run${preview}`]
  }
  return /^(--version|-V)$/.test(flag) ? [unknown, 'for the version of etcd-deploy: etcd-deploy --version'] : undefined
}

const plannedCommands = ['upgrade', 'member add', 'member remove', 'change-ip', 'tls enable']

/** The options of other tools, and ours for the same purpose. */
const usualOptions: readonly [typed: RegExp, meant: string][] = [
  [/^--version$/, '--etcd'],
  [/^(--(nodes?|hosts?|members?|limit|target)|-[lH])$/, '--on'],
  [/^(--(file|config)|-[fc])$/, '--inventory'],
  [/^(--(output|format|write-out)|-[ow])[ =]?json$/, '--json'],
  [/^(--output|-o)$/, '--out'],
  [/^(--user|-u)$/, '--ssh-user'],
  [/^(--?auto-approve|--assume-?yes|--no-?confirm)$/, '--yes'],
  [/^(--become|-b)$/, '--sudo'],
]

/** The words that replace an option of another tool, and the hint to print if no whole command can be suggested. */
interface Translation {
  texts: string[]
  /** The texts also replace the next word. */
  takesNext?: true
  isDryRun?: true
  hint: string
}

/**
 * Returns the command line with our options. A dry run of `up` becomes `plan`, without the options that `plan` lacks.
 */
function translateLine(command: CommandUnknownOpts, words: readonly Word[]): string[] {
  const all = words.map((_, index) => translate(command, words, index))
  const args = words.flatMap((word, index) => (all[index - 1]?.takesNext ? [] : (all[index] ?? word).texts))
  const plan = command.parent?.commands.find((each) => each.name() === 'plan')
  if (plan === undefined || !all.some((each) => each?.isDryRun)) return [...pathOf(command), ...args]
  const fitsPlan = ({ option }: Word): boolean =>
    option === undefined || optionOf(plan, option.long ?? '') !== undefined
  return ['plan', ...commandLineWords(command, args).flatMap((word) => (fitsPlan(word) ? word.texts : []))]
}

function translate(command: CommandUnknownOpts, words: readonly Word[], index: number): Translation | undefined {
  const { flag, option, texts: [text = ''] = [] } = words[index] ?? {}
  if (flag === undefined || option !== undefined) return undefined
  const value = text.slice(flag.length + 1)
  if (command.name() === 'up' && /^(--(dry-?run|check|diff|noop)|-n)$/.test(flag))
    return { texts: [], isDryRun: true, hint: 'the command plan shows what up would change' }
  if (command.name() === 'upgrade' && /^(--(version|to|etcd|release)|-V)$/.test(flag)) {
    // The version becomes the argument: the value after `=`, an argument that is there already, or a placeholder.
    const texts = value !== '' ? [value] : words.some(isArgument) ? [] : ['VERSION']
    return { texts, hint: 'upgrade takes the version as its argument' }
  }
  for (const [typed, meant] of usualOptions) {
    const option = optionOf(command, meant)
    if (option === undefined) continue
    const hint = `did you mean the option ${option.flags}?`
    // The pattern may match two words (`-o json`), the whole word, or only the flag of `--flag=value`.
    if (typed.test(`${text} ${words[index + 1]?.texts[0]}`)) return { texts: [meant], takesNext: true, hint }
    if (typed.test(text)) return { texts: [meant], hint }
    if (typed.test(flag) && option.required) return { texts: [meant, value], hint }
  }
  return undefined
}

function pathOf(command: CommandUnknownOpts): string[] {
  return fullCommandName(command).split(' ').slice(1)
}
