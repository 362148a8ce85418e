import { posix } from 'node:path'

import { usageError } from '#base/errors.ts'
import { words, type Suggestion } from '#base/suggest.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import { exactTime, type Moment } from '#etcd/moment.ts'
import { neededMoment, wantedOf, type Keys, type MomentOptions, type Search, type Wanted } from '#features/past/api.ts'
import { keyFromText, keyText } from './key-text.ts'
import { marksAround } from './kubernetes/clock.ts'
import { keyAt, namespaceKeys, namespaceName, rootArguments, usualRoot } from './kubernetes/layout.ts'

/** The keys that a command is about. */
export interface Selection extends Keys, Pick<Search, 'marksInValues'> {
  prefix: Buffer
  /** The arguments that select these keys again. */
  args: Suggestion
  /** The prefix of kube-apiserver. */
  root: string
  namespace?: string
}

export interface SelectionOptions {
  exact?: boolean
  namespace?: string | undefined
  etcdPrefix?: string | undefined
}

export type KeySearch = Search & Selection

/** A moment, or the state just before the last deletion of a namespace. */
export type Target = Wanted | { kind: 'deletion'; namespace: string }

export function selectionOf(text: string, { exact, namespace, etcdPrefix = usualRoot }: SelectionOptions): Selection {
  // kube-apiserver cleans its prefix in the same way.
  const root = posix.join('/', keyFromText(etcdPrefix).toString('latin1'), '/')
  const common = {
    root,
    traced: prefixRange(keyAt(root, '')),
    marksInValues: (kv: KvClient, timeMs: number) => marksAround(kv, root, timeMs),
  }
  if (namespace !== undefined) {
    if (text !== '')
      throw usageError(
        'give a prefix or --namespace, not both',
        'the prefix of kube-apiserver belongs in --etcd-prefix',
      )
    if (!namespaceName.test(namespace))
      throw usageError(
        `--namespace needs a name of small letters, digits and hyphens, not ${JSON.stringify(namespace.slice(0, 70))}`,
      )
    const args = words`--namespace ${namespace} ${rootArguments(root)}`
    return { ...common, ...namespaceKeys(root, namespace), prefix: keyAt(root, ''), args, namespace }
  }
  const prefix = keyFromText(text)
  if (exact === true && prefix.length === 0) throw usageError('the key is empty')
  // A word that begins with a hyphen would be an option.
  const args = words`${text !== '' && keyText(prefix).replace(/^-/, String.raw`\x2d`)} ${exact === true && '--exact'} ${rootArguments(root)}`
  return { ...common, prefix, range: exact === true ? { key: prefix } : prefixRange(prefix), args }
}

export function targetOf({ namespace }: Selection, options: MomentOptions): Target {
  return namespace === undefined ? neededMoment(options) : (wantedOf(options) ?? { kind: 'deletion', namespace })
}

/** Reads an option that takes a time or a revision. */
export function momentIn(text: string | undefined, flag: string): Moment | undefined {
  if (text === undefined) return undefined
  return /^\d{1,15}$/.test(text) ? { kind: 'revision', revision: Number(text) } : exactTime(text, flag, Date.now())
}

/** Shortens a list of lines. `count`: the length of the whole list. */
export function firstOf(lines: readonly string[], most: number, count = lines.length): string[] {
  const first = lines.slice(0, most)
  return count > first.length ? [...first, `and ${(count - first.length).toLocaleString('en-US')} more`] : first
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
