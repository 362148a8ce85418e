import { posix } from 'node:path'

import { usageError } from '#base/errors.ts'
import { words, type Suggestion } from '#base/suggest.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import { exactTime, type Moment } from '#etcd/moment.ts'
import {
  neededMoment,
  wantedOf,
  type WantedKeys,
  type MomentOptions,
  type PastKeySearch,
  type WantedPast,
} from '#features/past/api.ts'
import { keyFromText, keyText } from './key-text.ts'
import { timeMarksAround } from './kubernetes/clock.ts'
import { keyAt, namespaceKeys, namespaceName, rootArguments, defaultEtcdPrefix } from './kubernetes/layout.ts'

/** The keys that a command is about. */
export interface Selection extends WantedKeys, Pick<PastKeySearch, 'marksInValues'> {
  prefix: Buffer
  /** The arguments that select the same keys, for a command that is suggested to the user. */
  args: Suggestion
  /** kube-apiserver's `--etcd-prefix`, with a slash at both ends. */
  root: string
  namespace?: string
}

export interface SelectionOptions {
  exact?: boolean
  namespace?: string | undefined
  etcdPrefix?: string | undefined
}

/** A selection of keys, with the means to read their past. */
export type KeySearch = PastKeySearch & Selection

/** A moment, or the state just before the last deletion of a namespace. */
export type RestoreTarget = WantedPast | { kind: 'deletion'; namespace: string }

/** Turns the prefix on the command line (`text`) or `--namespace` into the keys to read. */
export function selectionOf(
  text: string,
  { exact, namespace, etcdPrefix = defaultEtcdPrefix }: SelectionOptions,
): Selection {
  // kube-apiserver cleans its prefix in the same way.
  const root = posix.join('/', keyFromText(etcdPrefix).toString('latin1'), '/')
  const common = {
    root,
    // Kubernetes changes an object before it deletes it. For the keys in `traced`, earlier values are kept too, so that
    // the state from before the deletion can be found.
    traced: prefixRange(keyAt(root, '')),
    // Finds the revisions around a time from the timestamps in Kubernetes objects.
    marksInValues: (kv: KvClient, timeMs: number) => timeMarksAround(kv, root, timeMs),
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
  // Escape a leading hyphen, or the prefix would be taken for an option.
  const args = words`${text !== '' && keyText(prefix).replace(/^-/, String.raw`\x2d`)} ${exact === true && '--exact'} ${rootArguments(root)}`
  return { ...common, prefix, range: exact === true ? { key: prefix } : prefixRange(prefix), args }
}

/**
 * The state to restore. The user must name a moment, except with `--namespace`, which defaults to before its deletion.
 */
export function restoreTarget({ namespace }: Selection, options: MomentOptions): RestoreTarget {
  return namespace === undefined ? neededMoment(options) : (wantedOf(options) ?? { kind: 'deletion', namespace })
}

/** Reads an option that takes a time or a revision. */
export function momentIn(text: string | undefined, flag: string): Moment | undefined {
  if (text === undefined) return undefined
  return /^\d{1,15}$/.test(text) ? { kind: 'revision', revision: Number(text) } : exactTime(text, flag, Date.now())
}

/** Shortens a list to `limit` lines, followed by "and N more". Pass `count` if `lines` is incomplete already. */
export function firstOf(lines: readonly string[], limit: number, count = lines.length): string[] {
  const first = lines.slice(0, limit)
  return count > first.length ? [...first, `and ${(count - first.length).toLocaleString('en-US')} more`] : first
}

/** Parses the value of `--limit`. `otherwise` is the default. */
export function limitOf(text: string | undefined, otherwise: number): number {
  if (text === undefined) return otherwise
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw usageError(`--limit needs a whole number from 1, not ${JSON.stringify(text.slice(0, 40))}`)
}

/** `1,204 keys` */
export function keysText(count: number): string {
  return `${count.toLocaleString('en-US')} ${count === 1 ? 'key' : 'keys'}`
}
