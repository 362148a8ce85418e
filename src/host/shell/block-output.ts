import { StringDecoder } from 'node:string_decoder'

import type { RunOptions, RunResult } from '../host.ts'

export const stdoutLimitBytes = 16 * 2 ** 20

/**
 * One SSH command runs several shell scripts ("blocks"), and prints a mark before and after each. The caller passes
 * these marks to `begin` and `end`, and the output between them to `data`.
 */
export interface BlockOutput {
  results: RunResult['blocks']
  begin: (index: number) => void
  data: (bytes: Buffer) => void
  end: (index: number, code: number) => void
}

/** Collects the stdout and the exit code of each block, and throws the error of `overflow` above the size limit. */
export function blockOutput(
  options: Pick<RunOptions, 'onBlock' | 'onLine' | 'stdoutTo'>,
  blocks: number,
  overflow: () => Error,
): BlockOutput {
  const results: RunResult['blocks'] = []
  /** The block that is running, or -1 between blocks. */
  let index = -1
  let decoder = new StringDecoder('utf8')
  let parts: string[] = []
  let line = ''
  let totalBytes = 0

  const text = (decoded: string): void => {
    parts.push(decoded)
    if (options.onLine === undefined) return
    const lines = (line + decoded).split('\n')
    line = lines.pop() ?? ''
    for (const completeLine of lines) options.onLine(index, completeLine)
  }
  return {
    results,
    begin(next) {
      // Accept each block once and in order, even if the host sends other marks
      if (next !== results.length || next >= blocks) return
      index = next
      decoder = new StringDecoder('utf8')
      parts = []
      line = ''
      options.onBlock?.(index, 'begin')
    },
    data(bytes) {
      // Output between blocks can only come from a background process
      if (index === -1) return
      if (options.stdoutTo !== undefined) return options.stdoutTo(bytes)
      totalBytes += bytes.length
      if (totalBytes > stdoutLimitBytes) throw overflow()
      text(decoder.write(bytes))
    },
    end(ended, code) {
      if (ended !== index || index === -1) return
      text(decoder.end())
      if (line !== '') options.onLine?.(ended, line)
      results.push({ code, stdout: parts.join('') })
      index = -1
      options.onBlock?.(ended, 'end', code)
    },
  }
}
