import type { CommandUnknownOpts, Option } from '@commander-js/extra-typings'

/** An argument, an unknown option, or an option of the command with its value. */
export interface Word {
  /** `--on` for `--on=node1`, and undefined for an argument. */
  flag: string | undefined
  option: Option | undefined
  texts: string[]
}

/** Groups the words between the command and `--` as commander does. */
export function commandLineWords(command: CommandUnknownOpts, args: readonly string[]): Word[] {
  const words: Word[] = []
  for (const text of args) {
    const last = words.at(-1)
    const flag = /^--[^=]*|^-.+/s.exec(text)?.[0]
    const { required = false, optional = false } = last?.option ?? {}
    const lacksValue = last?.texts.length === 1 && last.texts[0] === last.flag
    if (lacksValue && (required || (optional && flag === undefined))) last.texts.push(text)
    else words.push({ flag, option: flag === undefined ? undefined : optionOf(command, flag), texts: [text] })
  }
  return words
}

export function optionOf(command: CommandUnknownOpts, flag: string): Option | undefined {
  return command.options.find(({ short, long }) => short === flag || long === flag)
}

export function isArgument(word: Word | undefined): boolean {
  return word !== undefined && word.flag === undefined
}

export function isUnknownWord({ flag, option }: Word): boolean {
  return flag !== undefined && option === undefined
}
