import { existsSync } from 'node:fs'

import type { CommandUnknownOpts } from '@commander-js/extra-typings'

import { quoteIfNeeded } from '#base/quote.ts'
import { endOfOptions } from '#base/suggest.ts'
import { parseTime } from '#base/written-time.ts'
import { fullCommandName } from '#session/command-options.ts'
import { foreignOption, type Parses } from './foreign-option.ts'
import { isList } from './repeated-options.ts'
import { isArgument, isUnknownWord, optionOf, commandLineWords, type Word } from './words.ts'

/** What is wrong with a command line, and how to correct it. */
type Finding = [message: string, next: string]
type Check = (command: CommandUnknownOpts, words: readonly Word[], args: readonly string[]) => Finding | undefined

/**
 * Finds mistakes that commander would accept, or would report without saying how to correct them. `args` are the words
 * after the command's name. Several checks are about `etcd-deploy exec COMMAND…`, which runs a command on the hosts:
 * the options of that command are easily mixed up with ours.
 */
export function misuseOf(
  command: CommandUnknownOpts,
  args: readonly string[],
  parses: Parses,
): { error: string } | { warning?: string } {
  // Each word is an argument, or an option together with its value. Its `texts` are the parts as they were typed.
  const words = commandLineWords(command, args.slice(0, endOfOptions(args)))
  const isHelp = words.some(({ flag }) => flag === '--help' || flag === '-h')
  const foreign: Check = () => foreignOption(command, words, args.slice(endOfOptions(args)), parses)
  const checks = [
    missingValue,
    switchInsideCommand,
    ...(isHelp ? [] : [unquotedTime, unknownInsideCommand, foreign, listWithSpaces, nodeAsInventory]),
  ]
  const finding = checks.map((check) => check(command, words, args)).find(Boolean)
  if (finding !== undefined)
    return { error: `error: ${finding.join('\n')}\n(${fullCommandName(command)} --help shows its options)\n` }
  const warningFindings = [switchAfterCommand, hostAfterHelp, negatedOption].map((check) => check(command, words, args))
  const warning = warningFindings.map((each) => (each === undefined ? '' : `! ${each.join('; ')}\n`)).join('')
  return warning === '' ? {} : { warning }
}

/**
 * Rejects an option as the value of another: if a variable is empty, `--out $DIR --yes` would write to a directory
 * `--yes`.
 */
const missingValue: Check = (command, words) => {
  const isOption = (text: string): boolean => ['-h', '--help'].includes(text) || optionOf(command, text) !== undefined
  const [flag, value] = words.find(({ texts: [, text = ''] }) => isOption(text))?.texts ?? []
  if (flag === undefined) return undefined
  const { flags, long } = optionOf(command, flag) ?? {}
  return [`option '${flags}' argument missing`, `if ${value} is its value, write ${long}=${value}`]
}

const doubleDashAdvice = 'to pass it to the command on the hosts, put -- before that command'

/**
 * Rejects a switch of etcd-deploy inside the command of `exec`: `exec df -h` would print the help of etcd-deploy, and
 * `exec grep -v a b` would run `grep a b`.
 */
const switchInsideCommand: Check = (command, words, args) => {
  const lastArgument = words.findLastIndex(isArgument)
  const inside = switchesAfterCommand(command, words, args).find(
    (word) => word.flag === '-h' || words.indexOf(word) < lastArgument,
  )
  return inside && [`${inside.flag} is also an option of etcd-deploy`, doubleDashAdvice]
}

/** Warns of a switch after the command of `exec`: in `exec dnf upgrade -y`, the `-y` counts for etcd-deploy. */
const switchAfterCommand: Check = (command, words, args) => {
  const [word] = switchesAfterCommand(command, words, args)
  return word && [`${word.flag} counts for etcd-deploy`, doubleDashAdvice]
}

/**
 * Rejects a time with spaces but no quotes: `keys restore --at 2026-03-01 14:02` would restore the prefix `14:02` as of
 * midnight.
 */
const unquotedTime: Check = (_, words) => {
  for (const [index, { option, texts }] of words.entries()) {
    if (option === undefined || !/<(time|moment)>/.test(option.flags)) continue
    // Begin with the option's value, which is the next word or follows `=`. Then find the longest run of words that
    // still forms a time.
    const parts = [texts[1] ?? texts.join('').replace(/^[^=]*=?/, '')]
    let time: string | undefined
    for (const { flag, texts: next } of words.slice(index + 1)) {
      // A zone such as -03:00 looks like an option.
      if (flag !== undefined && !/^-\d/.test(flag)) break
      parts.push(...next)
      if (next[0]?.trim() !== '' && parseTime(parts.join(' '), Date.now()) !== undefined) time = parts.join(' ')
    }
    if (time !== undefined)
      return [
        `the time of ${option.long} has spaces, so it needs quotes`,
        `write ${option.long} ${quoteIfNeeded(time)}`,
      ]
  }
  return undefined
}

/**
 * Warns if an option and its negation are both given, as in `--cn a --no-cn`, because commander keeps only the last.
 */
const negatedOption: Check = (_, words) => {
  const options = words.flatMap(({ option }) => option ?? []).toReversed()
  for (const last of options) {
    const other = options.find((each) => each.attributeName() === last.attributeName() && each.negate !== last.negate)
    if (other !== undefined)
      return [`${other.long} and ${last.long} are both given, and only ${last.long} counts`, 'give only one']
  }
  return undefined
}

/**
 * Rejects `stop node1`, which users type for `stop --on node1`. The argument would be taken for an inventory file, so
 * it counts as a node only if it has no file extension, and no such file exists.
 */
const nodeAsInventory: Check = (command, words) => {
  if (command.registeredArguments[0]?.name() !== 'inventory' || optionOf(command, '--on') === undefined)
    return undefined
  const names = words.filter(isArgument).flatMap(({ texts }) => texts)
  if (
    words.some(isUnknownWord) ||
    names.length === 0 ||
    names.some((name) => !/^[a-z][\w,-]*$/i.test(name) || existsSync(name))
  )
    return undefined
  return [`${names[0]} is not an inventory file`, `if it is a node, write --on ${names.join(',')}`]
}

/** Warns of `-h HOST`, which selects a host in other tools, but prints the help here. */
const hostAfterHelp: Check = (command, words) => {
  const isMistaken = words.some(({ flag }, index) => flag === '-h' && isArgument(words[index + 1]))
  if (!isMistaken || optionOf(command, '--on') === undefined) return undefined
  return ['-h prints the help, and takes no value', 'to select nodes, use --on']
}

/** Explains an unknown option inside the command of `exec`, as in `exec ls -l`. */
const unknownInsideCommand: Check = (command, words) => {
  const index = words.findIndex(isUnknownWord)
  if (command.name() !== 'exec' || index === -1 || !words.slice(0, index).some(isArgument)) return undefined
  return [`unknown option '${words[index]?.flag}'`, doubleDashAdvice]
}

/** Explains surplus arguments that follow an option with a list, as in `--on node1 node2`. */
const listWithSpaces: Check = (command, words) => {
  const { registeredArguments: declared } = command
  const max = declared.at(-1)?.variadic !== true ? declared.length : Infinity
  const list = words.find(({ option }, index) => option !== undefined && isList(option) && isArgument(words[index + 1]))
  if (list === undefined || words.filter(isArgument).length <= max) return undefined
  return [
    `too many arguments for '${command.name()}'`,
    `separate the values of ${list.flag} with commas, without spaces`,
  ]
}

/** Returns our switches -h, -v and -y that follow the first word of the command of `exec`, if the line has no `--`. */
function switchesAfterCommand(command: CommandUnknownOpts, words: readonly Word[], args: readonly string[]): Word[] {
  const first = words.findIndex(isArgument)
  if (command.name() !== 'exec' || args.includes('--') || first === -1) return []
  return words.slice(first).filter(({ flag = '' }) => /^-[hvy]+$/.test(flag))
}
