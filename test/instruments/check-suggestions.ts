import { misuse } from '../docs/parse-call.ts'

/** Throws if the output of `--json` suggests a command that the program would reject. */
export async function checkSuggestions(stdout: string): Promise<void> {
  for (const args of suggestionsOf(stdout)) {
    const problem = await misuse(args)
    if (problem !== undefined) throw new Error(`a run has suggested ${JSON.stringify(args)}: ${problem.message}`)
  }
}

/** Returns the arguments of all commands that the output of `--json` suggests. */
export function suggestionsOf(stdout: string): string[][] {
  const suggestions: string[][] = []
  // The last line of a killed run may be cut off.
  for (const line of stdout.split('\n').slice(0, -1))
    if (line.startsWith('{') && line.includes('"suggestions":'))
      JSON.parse(line, (key, value: string[][]) => {
        if (key === 'suggestions') suggestions.push(...value)
        return value
      })
  return suggestions
}
