import { isUtf8 } from 'node:buffer'

import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js'

import { DeployError, exitCode } from './errors.ts'
import { readUserFile, type FileLimit } from './user-file.ts'

/** Reads a text file that a user brings. See `decodeText`. */
export async function readText(file: string, limit: FileLimit = { what: 'a text file', maxMiB: 64 }): Promise<string> {
  return decodeText(await readUserFile(file, limit), file)
}

/**
 * Decodes UTF-8, or the UTF-16 that a byte-order mark announces. Refuses anything else, because it would damage a
 * password, or a name such as "Müller" in a CA that lasts ten years.
 */
export function decodeText(bytes: Uint8Array, file: string): string {
  const text = decodeLoosely(bytes)
  // Valid UTF-8 may contain U+FFFD itself. Zero bytes are valid too, but come from UTF-16 without a mark.
  const wrongIndex = text.search(isUtf8(bytes) ? /\0/ : /[\0\uFFFD]/)
  if (wrongIndex === -1) return text
  throw undecodable(`${file}:${text.slice(0, wrongIndex).split(/\r\n?|\n/).length}`)
}

/** Like `decodeText`, but invalid bytes become U+FFFD. For files of which only the ASCII matters. */
export function decodeLoosely(bytes: Uint8Array): string {
  return legacyHookDecode(bytes)
}

/** For a certificate or key, which may also be binary: converts UTF-16 to UTF-8, and leaves all other bytes alone. */
export function withoutUtf16(bytes: Buffer): Buffer {
  return hasUtf16Mark(bytes) ? Buffer.from(decodeLoosely(bytes)) : bytes
}

/** Encodes text that is appended to a file with the content `before`, so that the file does not mix encodings. */
export function encodeAppended(before: Uint8Array, text: string): Buffer {
  if (!hasUtf16Mark(before)) return Buffer.from(text)
  const bytes = Buffer.from(text, 'utf16le')
  return getBOMEncoding(before) === 'utf-16be' ? bytes.swap16() : bytes
}

export function undecodable(location: string): DeployError {
  return new DeployError({
    message: `${location} is not valid UTF-8, nor UTF-16 with a byte-order mark`,
    next: [
      'Save the file as UTF-8: editors offer this under "Save As" or "Save with Encoding".',
      'Or convert a file from Windows: iconv -f CP1252 -t UTF-8 OLD_FILE > NEW_FILE (from UTF-16: -f UTF-16LE)',
    ],
    exitCode: exitCode.usage,
  })
}

export function hasUtf16Mark(bytes: Uint8Array): boolean {
  return getBOMEncoding(bytes)?.startsWith('utf-16') === true
}
