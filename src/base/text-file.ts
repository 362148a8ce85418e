import { readFile } from 'node:fs/promises'

import { DeployError, exitCode } from './errors.ts'

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be'

/** Reads a text file that a user brings: in UTF-8 or UTF-16, as editors, Windows and PowerShell save it. */
export async function readText(file: string): Promise<string> {
  return decodeText(await readFile(file), file)
}

/** Refuses text in any other encoding: read as UTF-8, "Müller" would become "M�ller", for example in a CA that lasts ten years. */
export function decodeText(bytes: Uint8Array, file: string): string {
  const { encoding } = encodingOf(bytes)
  try {
    // The decoder also removes the byte-order mark
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch (cause) {
    throw new DeployError({
      message: `${file}:${firstWrongLine(bytes, encoding)} is not valid ${encoding.toUpperCase()}`,
      next: [
        'Save the file as UTF-8: editors offer this under "Save As" or "Save with Encoding".',
        'Or convert a file from Windows: iconv -f CP1252 -t UTF-8 OLD_FILE > NEW_FILE',
      ],
      exitCode: exitCode.usage,
      cause,
    })
  }
}

/** Encodes text for a file as the file is encoded `before`: all of its text, or text that is appended. */
export function encodeLike(before: Uint8Array, text: string, use: 'whole' | 'appended' = 'whole'): Buffer {
  const { encoding, mark } = encodingOf(before)
  const marked = mark && use === 'whole' ? `\uFEFF${text}` : text
  if (encoding === 'utf-8') return Buffer.from(marked)
  const bytes = Buffer.from(marked, 'utf16le')
  return encoding === 'utf-16be' ? bytes.swap16() : bytes
}

/** Converts text in UTF-16 to UTF-8. Other bytes stay: a certificate or key may also be binary, or PEM below text in any encoding. */
export function withoutUtf16(bytes: Buffer): Buffer {
  const { encoding } = encodingOf(bytes)
  return encoding === 'utf-8' ? bytes : Buffer.from(new TextDecoder(encoding).decode(bytes))
}

/** A byte-order mark decides. Without one, UTF-16 shows by a zero byte in its first character: these files begin with an ASCII character. */
function encodingOf([first, second, third]: Uint8Array): { encoding: Encoding; mark: boolean } {
  if (first === 0xff && second === 0xfe) return { encoding: 'utf-16le', mark: true }
  if (first === 0xfe && second === 0xff) return { encoding: 'utf-16be', mark: true }
  if (first === 0 && second !== 0 && second !== undefined) return { encoding: 'utf-16be', mark: false }
  if (first !== 0 && second === 0) return { encoding: 'utf-16le', mark: false }
  return { encoding: 'utf-8', mark: first === 0xef && second === 0xbb && third === 0xbf }
}

function firstWrongLine(bytes: Uint8Array, encoding: Encoding): number {
  const text = new TextDecoder(encoding).decode(bytes)
  return text.slice(0, text.indexOf('\uFFFD')).split(/\r\n?|\n/).length
}
