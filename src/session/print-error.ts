import type { ExitCode } from '#base/errors.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { errorJson, exitCodeOf, wordError } from '#ui/errors.ts'
import { printFitted } from '#ui/fit.ts'
import { jsonLine } from '#ui/json.ts'

/** Prints an error as text on stderr. */
export async function wordFailure(error: unknown): Promise<void> {
  printFitted(wordError(error, await loadColorsFor('stderr')))
}

/** Prints an error as JSON on stdout, in place of the result. */
export function answerFailure(error: unknown): void {
  process.stdout.write(jsonLine({ type: 'error', error: errorJson(error) }, new Date()))
}

/** Runs a command and returns its exit code. Prints errors instead of throwing them. */
export async function toExitCode<Code extends number>(
  { json }: { json?: true },
  work: () => Promise<Code>,
): Promise<Code | ExitCode> {
  try {
    return await work()
  } catch (error) {
    if (json === true) answerFailure(error)
    else await wordFailure(error)
    return exitCodeOf(error)
  }
}
