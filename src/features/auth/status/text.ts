import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'
import { cleanLine } from '#ui/text.ts'
import type { AuthDrift } from './drift.ts'

export function driftLines({ differences, notChecked }: AuthDrift, colors: Colors): string[] {
  return [
    ...differences.map(({ what, why }) => markedLine('±', null, `up would ${what} (${why})`, colors)),
    ...notChecked.map(({ what, why }) => colors.dim(cleanLine(`not checked: ${what} (${why})`))),
  ]
}
