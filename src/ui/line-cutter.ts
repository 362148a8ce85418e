import { StringDecoder } from 'node:string_decoder'

/** Splits a stream of bytes into lines. Keeps only the beginning of the current line in memory. */
export interface LineCutter {
  add(bytes: Uint8Array): string[]
  /** Returns the text after the last newline. */
  end(): string[]
}

const longestLine = 16 * 1024

/** A line ends at `\n`, `\r\n` or `\r`, which progress bars print to rewrite their line. Very long lines are split. */
export function lineCutter(): LineCutter {
  const decoder = new StringDecoder('utf8')
  let partialLine = ''
  let afterReturn = false

  function splitLines(text: string): string[] {
    const from = afterReturn && text.startsWith('\n') ? text.slice(1) : text
    if (text !== '') afterReturn = text.endsWith('\r')
    const lines = (partialLine + from).split(/\r\n|\n|\r/)
    partialLine = lines.pop() ?? ''
    const pieces = lines.flatMap((line) => (line.length > longestLine ? inPieces(line) : line))
    if (partialLine.length <= longestLine) return pieces
    const more = inPieces(partialLine)
    partialLine = more.pop() ?? ''
    return [...pieces, ...more]
  }

  return {
    add: (bytes) => splitLines(decoder.write(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength))),
    end() {
      const lines = splitLines(decoder.end())
      const last = partialLine
      partialLine = ''
      return last === '' ? lines : [...lines, last]
    },
  }
}

/** Does not split surrogate pairs. */
function inPieces(line: string): string[] {
  return line.match(pieces) ?? []
}

const pieces = new RegExp(`[^]{1,${longestLine}}`, 'gu')
