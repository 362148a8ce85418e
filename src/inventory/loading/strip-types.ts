import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

import { transformSync } from 'amaro'

import { decodeText } from '#base/text-file.ts'

/**
 * Reads a TypeScript file as JavaScript, for a Node that was built without type stripping. Other builds of Node use the
 * same library. It replaces types with spaces, so lines and columns stay the same.
 */
export function readWithoutTypes(url: string): string {
  const file = fileURLToPath(url)
  const source = decodeText(readFileSync(file), file)
  try {
    return transformSync(source, { mode: 'strip-only', filename: file }).code
  } catch (thrown) {
    throw isParserError(thrown) ? likeErrorOfNode(thrown, url) : thrown
  }
}

/** amaro throws a plain object. */
interface ParserError {
  code: string
  message: string
  startLine: number
}

function isParserError(thrown: unknown): thrown is ParserError {
  return typeof thrown === 'object' && thrown !== null && 'startLine' in thrown
}

/** Uses Node's error codes, and its line above the stack, so that `loadFailure` explains both errors alike. */
function likeErrorOfNode({ code, message, startLine }: ParserError, url: string): Error {
  const error = new SyntaxError(message)
  return Object.assign(error, {
    code: code === 'UnsupportedSyntax' ? 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX' : 'ERR_INVALID_TYPESCRIPT_SYNTAX',
    stack: `${url}:${startLine}\n${error.stack}`,
  })
}
