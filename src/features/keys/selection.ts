import { usageError } from '../../base/errors.ts'
import { words, type Suggestion } from '../../base/suggest.ts'
import { prefixRange } from '../../etcd/kv/model.ts'
import type { Keys } from '../past/api.ts'
import { keyFromText, keyText } from './key-text.ts'

/** The keys that a command is about. */
export interface Selection extends Keys {
  prefix: Buffer
  /** The arguments that select these keys again. */
  args: Suggestion
}

export function selectionOf(text: string, { exact }: { exact?: boolean }): Selection {
  const prefix = keyFromText(text)
  if (exact === true && prefix.length === 0) throw usageError('the key is empty')
  // A word that begins with a hyphen would be an option.
  const args = words`${text !== '' && keyText(prefix).replace(/^-/, String.raw`\x2d`)} ${exact === true && '--exact'}`
  return { prefix, range: exact === true ? { key: prefix } : prefixRange(prefix), args }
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
