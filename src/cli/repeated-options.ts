import type { CommandUnknownOpts, Option } from '@commander-js/extra-typings'

/** The placeholders of options whose values are separated by commas. */
const list = /<(nodes|members|list|names|kinds|old=new,\.\.\.)>/

/** Joins the lists of a repeated option, and requires other values to agree. commander would keep only the last. */
export function keepRepeatedOptions(command: CommandUnknownOpts): void {
  for (const option of command.options) if (option.required || option.optional) watch(command, option)
  for (const below of command.commands) keepRepeatedOptions(below)
}

export function isList(option: Option): boolean {
  return list.test(option.flags)
}

function watch(command: CommandUnknownOpts, option: Option): void {
  /** null stands for an option without its optional value. */
  const typedValues = new Set<string | null>()
  // The listener of commander runs first, so each value has been validated.
  command.on(`option:${option.name()}`, (text: string | null) => {
    typedValues.add(text)
    if (typedValues.size === 1) return
    if (!isList(option)) {
      const values = [...typedValues].map((each) => (each === null ? 'without a value' : JSON.stringify(each)))
      command.error(`error: ${option.long} is given twice, ${values.join(' and ')}: give it only once`)
    }
    const joined = [...typedValues].join(',')
    command.setOptionValue(option.attributeName(), option.parseArg?.(joined, undefined) ?? joined)
  })
}
