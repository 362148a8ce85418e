import { endOfOptions } from '#base/suggest.ts'
import { program } from '#cli/program.ts'
import { commandTraits, declaredCommands, type CommandKind } from '#engine/command-traits.ts'

// The features declare their commands while the program is built.
program('0.0.0', () => {})

export const declaredNames: readonly string[] = [...declaredCommands().keys()]

/** Returns the declared name of a call, such as `rotate-certs --ca`. */
export function commandOf(args: readonly string[]): string {
  const fits = (word: string, index: number): boolean =>
    word.startsWith('--') ? args.slice(0, endOfOptions(args)).includes(word) : args[index] === word
  const [name] = declaredNames.filter((each) => each.split(' ').every(fits)).toSorted((a, b) => b.length - a.length)
  if (name === undefined) throw new Error(`no feature declares the command ${args.join(' ')}`)
  return name
}

export function kindOf(args: readonly string[]): CommandKind {
  return commandTraits(commandOf(args)).kind
}

export function withFlag(args: readonly string[], flag: string): string[] {
  return args.includes(flag) ? [...args] : args.toSpliced(endOfOptions(args), 0, flag)
}
