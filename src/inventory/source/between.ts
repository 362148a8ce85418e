import type { File } from '@babel/types'

import { span } from './syntax.ts'

/** Returns the line break and indentation before an offset, or undefined if other text precedes it on the line. */
export function lineBreakBefore(source: string, offset: number): string | undefined {
  return /\r?\n[ \t]*$/.exec(source.slice(0, offset))?.[0]
}

/** Returns the end of the next comma, or undefined if other code comes first. */
export function commaBehind(source: string, file: File, offset: number): number | undefined {
  let position = offset
  for (;;) {
    position += /^\s*/.exec(source.slice(position))?.[0].length ?? 0
    const comment = commentAt(file, position)
    if (comment === undefined) return source[position] === ',' ? position + 1 : undefined
    position = span(comment).end
  }
}

/** Skips comments on the same line, as they describe the code before them. */
export function behindComments(source: string, file: File, offset: number, only?: 'CommentBlock'): number {
  let position = offset
  for (;;) {
    const next = position + (/^[ \t]*/.exec(source.slice(position))?.[0].length ?? 0)
    const comment = commentAt(file, next)
    if (comment === undefined || (only !== undefined && comment.type !== only)) return position
    position = span(comment).end
  }
}

function commentAt({ comments }: File, offset: number) {
  return comments?.find(({ start }) => start === offset)
}

/** Returns the end of the last comment between two offsets. */
export function lastCommentIn({ comments }: File, start: number, end: number): number | undefined {
  return comments?.map(span).findLast((comment) => comment.start >= start && comment.end <= end)?.end
}
