import { isUtf8 } from 'node:buffer'

/** Shows a key on one line, without control characters. `keyFromText` returns the same bytes for it. */
export function keyText(key: Buffer): string {
  // Also escape unusual spaces, and a space at either end, which a reader would not see.
  return escaped(key, /[\p{C}\p{Zl}\p{Zp}]|[^\P{Zs} ]|^ | $/gu)
}

/** Shows a value with its lines and tabs, but without other control characters. */
export function valueText(value: Buffer): string {
  return escaped(value, /[^\P{C}\n\t]|[\p{Zl}\p{Zp}]/gu)
}

/** Reads `\xHH` as one byte. Any other backslash is itself. */
export function keyFromText(text: string): Buffer {
  const parts = text.split(/\\x([\da-fA-F]{2})/)
  return Buffer.concat(parts.map((part, index) => Buffer.from(part, index % 2 === 0 ? 'utf8' : 'hex')))
}

function escaped(bytes: Buffer, hidden: RegExp): string {
  const encoding = isUtf8(bytes) ? 'utf8' : 'latin1'
  const inHex = (text: string): string => Buffer.from(text, encoding).toString('hex').replaceAll(/../g, '\\x$&')
  const text = bytes
    .toString(encoding)
    .replaceAll(/\\(?=x[\da-fA-F]{2})/g, inHex)
    .replaceAll(hidden, inHex)
  return encoding === 'utf8' ? text : text.replaceAll(/[\x80-\xff]/g, inHex)
}
