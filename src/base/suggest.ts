import { AsyncLocalStorage } from 'node:async_hooks'

import { quoteIfNeeded } from './quote.ts'

/** A command for the user to run next: the arguments after the name of the program. */
export type Suggestion = readonly string[]

/** An object in the output of `--json` that may have advice. */
export interface Suggesting {
  /** The suggested commands, each as arguments of etcd-deploy. A word in capitals, such as FILE, is a placeholder. */
  suggestions?: string[][]
}

/** A text or number becomes at most one argument, a list becomes one per element, and `false` becomes none. */
type Value = string | number | Suggestion | false

/**
 * Formats a command of etcd-deploy that a message advises the user to run. It is quoted for the shell, and has the `-i`
 * of this run: suggest`member add ${name}` gives `etcd-deploy member add node4 -i prod.ts`. Call it only inside a
 * function, as the inventory is not known while modules load.
 */
export function suggest(texts: TemplateStringsArray, ...values: Value[]): string {
  const args = words(texts, ...values)
  const inventory = inventoryOfCluster.getStore() ?? namedInventory
  return lineOf(inventory === undefined ? args : args.toSpliced(endOfOptions(args), 0, '-i', inventory))
}

/** Like `suggest`, without adding `-i`: for a command that takes no inventory, or is meant for another one. */
export function suggestAsIs(texts: TemplateStringsArray, ...values: Value[]): string {
  return lineOf(words(texts, ...values))
}

/**
 * Formats a command that the user has typed, without leaking a secret. Options such as `--password` expect the source
 * of a secret, as in `env:NAME`. Any other value may be the secret itself, so it is replaced by SOURCE.
 */
export function typedCommand(args: Suggestion): string {
  // `--new` takes the source of a new passphrase.
  const takesSource = /^--(?:[\w-]*pass(?:word|phrase)|new|state|(?:ssh-)?sudo)(?:=|$)/
  const isSource = /^(-|(prompt|yes|no)$|env:|file:)/
  return lineOf(
    args.map((word, index) => {
      const flag = takesSource.exec(word)?.[0] ?? ''
      const previous = args[index - 1] ?? ''
      // The value follows `=`, or is the next word. In `exec`, that word is no value: `--sudo` is a switch there.
      const isValue = flag.endsWith('=') || (takesSource.exec(previous)?.[0] === previous && args[0] !== 'exec')
      return isValue && !isSource.test(word.slice(flag.length)) ? `${flag}SOURCE` : word
    }),
  )
}

/** Sets the command line of this run, for `typedWithInventory`. */
export function setTypedCommand(args: Suggestion): void {
  typedArgs = args
}

/** Returns the command of this run with `-i FILE` added, as advice for when no inventory was found. */
export function typedWithInventory(): string {
  return typedArgs === undefined
    ? '-i FILE'
    : typedCommand(typedArgs.toSpliced(endOfOptions(typedArgs), 0, '-i', 'FILE'))
}

/**
 * Splits a template into arguments at the spaces of its literal text, but never inside a value. The result becomes part
 * of a suggestion later.
 */
export function words(texts: TemplateStringsArray, ...values: Value[]): string[] {
  const args: string[] = []
  let isInWord = false
  const append = (part: string): void => {
    args.push(`${isInWord ? args.pop() : ''}${part}`)
    isInWord = true
  }
  for (const [index, text] of texts.entries()) {
    for (const part of text.match(/ |[^ ]+/g) ?? [])
      if (part === ' ') isInWord = false
      else append(part)
    const value = values[index] ?? false
    if (typeof value === 'object') args.push(...value)
    else if (value !== false) append(String(value))
  }
  return args
}

/**
 * The index at which to add an option: before any `--`, after which it would belong to the command that `exec` runs.
 */
export function endOfOptions(args: Suggestion): number {
  return args.includes('--') ? args.indexOf('--') : args.length
}

/**
 * Parses a command that an earlier run has saved as text, such as the one that resumes an unfinished operation. Drops
 * `-i FILE`, because that path may only be right in another directory or on another machine.
 */
export function storedSuggestion(line: string): Suggestion {
  const [, ...args] = (line.match(/(?:'[^']*'|\\.|[^ '\\])+/gs) ?? []).map((word) =>
    word.replaceAll(/'([^']*)'|\\(.)/gs, '$1$2'),
  )
  const index = args.slice(0, endOfOptions(args)).indexOf('-i')
  return index === -1 ? args : args.toSpliced(index, 2)
}

/** Sets the `-i` of all later suggestions. With undefined they get no `-i`, and find the same file as this run did. */
export function suggestFor(inventory: string | undefined): void {
  namedInventory = inventory
}

/** Returns to the state of a new process, for tests that share one. */
export function resetSuggestions(): void {
  namedInventory = typedArgs = undefined
  builtSuggestions.clear()
}

/** Sets the inventory only for `work`, in a run that reads several clusters at once. */
export function suggestingFor<T>(inventory: string, work: () => T): T {
  return inventoryOfCluster.run(inventory, work)
}

/**
 * Finds the suggested commands in a message, each with its offset (`at`). Messages are plain strings, so this searches
 * for the commands that this process has formatted. It never finds one that only a host has printed.
 */
export function suggestionsIn(text: string): { at: number; line: string; args: Suggestion }[] {
  const longestFirst = [...builtSuggestions].toSorted(([one], [other]) => other.length - one.length)
  const suggestions = []
  for (let index = text.indexOf(program); index !== -1; index = text.indexOf(program, index + 1)) {
    const [line, args] = longestFirst.find(([each]) => standsAt(text, each, index)) ?? []
    if (line === undefined || args === undefined) continue
    suggestions.push({ at: index, line, args })
    index += line.length
  }
  return suggestions
}

const program = 'etcd-deploy'
const inventoryOfCluster = new AsyncLocalStorage<string>()
let namedInventory: string | undefined
let typedArgs: Suggestion | undefined
/** Every command that this process has formatted, with its arguments, for `suggestionsIn`. */
const builtSuggestions = new Map<string, Suggestion>()

function lineOf(args: Suggestion): string {
  // A placeholder such as `OLD=NEW,…` needs no quotes.
  const line = [program, ...args.map((word) => (/^[A-Z=,]*…$/.test(word) ? word : quoteIfNeeded(word)))].join(' ')
  builtSuggestions.set(line, args)
  return line
}

/** Whether the text has this command at `index`, and it is not only the beginning of a longer word or command. */
function standsAt(text: string, line: string, index: number): boolean {
  return text.startsWith(line, index) && !/^(\w| ?-)/.test(text.slice(index + line.length))
}
