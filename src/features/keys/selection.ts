import { usageError } from '../../base/errors.ts'
import { quoteIfNeeded } from '../../base/quote.ts'
import { prefixRange, type KeyRange } from '../../etcd/kv/model.ts'
import { keyFromText, keyText } from './key-text.ts'

/** The keys that a command is about. */
export interface Selection {
  prefix: Buffer
  range: KeyRange
}

export function selectionOf(text: string, { exact }: { exact?: boolean }): Selection {
  const prefix = keyFromText(text)
  if (exact === true && prefix.length === 0) throw usageError('the key is empty')
  return { prefix, range: exact === true ? { key: prefix } : prefixRange(prefix) }
}

/** The arguments that select these keys again, each after a space. */
export function selectionArguments({ prefix, range }: Selection): string {
  if (prefix.length === 0) return ''
  // A word that begins with a hyphen would be an option.
  const word = keyText(prefix).replace(/^-/, String.raw`\x2d`)
  return ` ${quoteIfNeeded(word)}${range.end === undefined ? ' --exact' : ''}`
}

export function limitOf(text: string | undefined, otherwise: number): number {
  if (text === undefined) return otherwise
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw usageError(`--limit needs a whole number from 1, not ${JSON.stringify(text.slice(0, 40))}`)
}

/** `1,204 keys` */
export function keysText(count: number): string {
  return `${count.toLocaleString('en-US')} ${count === 1 ? 'key' : 'keys'}`
}
