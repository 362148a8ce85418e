/** The lines that an edit has replaced, with their context, so that it can be undone after later edits elsewhere. */
export interface ReplacedLines {
  before: readonly string[]
  was: readonly string[]
  is: readonly string[]
  after: readonly string[]
}

/** Compares a text before and after one edit. */
export function replacedLines(old: string, edited: string): ReplacedLines {
  const from = linesOf(old)
  const to = linesOf(edited)
  const start = commonPrefixLength(from, to)
  const end = Math.min(commonPrefixLength(from.toReversed(), to.toReversed()), Math.min(from.length, to.length) - start)
  return {
    before: from.slice(Math.max(0, start - contextLines), start),
    was: from.slice(start, from.length - end),
    is: to.slice(start, to.length - end),
    after: from.slice(from.length - end, from.length - end + contextLines),
  }
}

/** Undoes the edit in a text. Returns undefined if the lines around it have changed or occur more than once. */
export function withoutEdit(text: string, { before, was, is, after }: ReplacedLines): string | undefined {
  const lines = linesOf(text)
  const expected = [...before, ...is, ...after]
  const matches = lines.flatMap((_, at) => (expected.every((line, index) => lines[at + index] === line) ? [at] : []))
  const [at] = matches
  if (at === undefined || matches.length > 1) return undefined
  return lines.toSpliced(at + before.length, is.length, ...was).join('')
}

const contextLines = 2

/** Each line keeps its line break, so that joining them restores the text. */
function linesOf(text: string): string[] {
  return text.split(/(?<=\n)/)
}

function commonPrefixLength(one: readonly string[], other: readonly string[]): number {
  const differs = one.findIndex((line, index) => line !== other[index])
  return differs === -1 ? one.length : differs
}
