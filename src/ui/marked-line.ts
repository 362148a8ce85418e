import type { Colors } from './colors.ts'
import { cleanLine, remarkLine } from './text.ts'

/** Formats a finding of `status`: `✖` is broken, `!` needs attention, `±` is drift, and `·` is a note. */
export function markedLine(mark: keyof typeof marks, host: string | null, text: string, colors: Colors): string {
  return `${colors[marks[mark]](mark)} ${host === null ? '' : `${colors.bold(cleanLine(host))}: `}${remarkLine(text)}`
}

const marks = { '✖': 'red', '!': 'yellow', '±': 'yellow', '·': 'dim' } as const
