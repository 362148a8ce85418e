import { nearest } from '#base/nearest.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { allKeys, prefixRange } from '#etcd/kv/model.ts'
import { keyText } from './key-text.ts'
import { crdResource, objectLocation, renamedResources } from './kubernetes/layout.ts'
import { pathInEtcd } from './kubernetes/spellings.ts'
import type { KeySearch } from './selection.ts'

/**
 * Proposes a prefix if no present key has the selected one. The advice is never a command to paste, because a wrong
 * guess would restore other keys. `deleted` has keys that are known from the history.
 */
export async function prefixAdvice(
  {
    member: { kv },
    prefix,
    range,
    root,
    namespace,
  }: Pick<KeySearch, 'member' | 'prefix' | 'range' | 'root' | 'namespace'>,
  deleted: Iterable<string> = [],
): Promise<string | undefined> {
  if (namespace !== undefined || (await kv.range(range, { limit: 1, keysOnly: true })).kvs.length > 0) return undefined
  const proposal = proposedPrefix(prefix.toString('latin1'), root, [...deleted, ...(await sampleKeys(kv, root))])
  return proposal && `did you mean ${quoteIfNeeded(keyText(Buffer.from(proposal, 'latin1')))}?`
}

/** `keys` must have at least one key of each directory near the top. All texts are Latin-1. */
export function proposedPrefix(prefix: string, root: string, keys: readonly string[]): string | undefined {
  if (keys.some((key) => key.startsWith(prefix))) return undefined
  const resources = new Set(keys.flatMap((key) => objectLocation(root, Buffer.from(key, 'latin1'))?.resource ?? []))
  if (resources.size > 0) {
    // The prefix relative to Kubernetes' root, whether or not the user has typed that root or a leading slash.
    const path = `/${prefix}`.replace(/^\/\//, '/').replace(root, '/').slice(1)
    const etcdPath = pathInEtcd(path, [...resources, ...renamedResources.keys(), crdResource])
    if (etcdPath !== undefined) return root + etcdPath
  }
  // Correct the first directory that no key has.
  const typed = prefix.split('/')
  // Add a leading slash that the user has forgotten.
  const parts = typed[0] !== '' && keys.some((key) => key.startsWith(`/${typed[0]}`)) ? ['', ...typed] : typed
  for (const [index, part] of parts.slice(0, 3).entries()) {
    const parent = parts
      .slice(0, index)
      .map((each) => `${each}/`)
      .join('')
    const names = new Set(keys.flatMap((key) => (key.startsWith(parent) ? key.slice(parent.length).split('/', 1) : [])))
    if (part === '' || names.has(part)) continue
    // Propose nothing for a short name, because most short names are similar to each other.
    const close = part.length > 3 ? nearest(part, names) : undefined
    if (close !== undefined) return parts.with(index, close).join('/')
    break
  }
  return parts === typed ? undefined : parts.join('/')
}

/**
 * Reads a few keys of each directory. Skips the rest of a directory after each page, so the number of keys hardly
 * matters.
 */
async function sampleKeys(kv: KvClient, root: string): Promise<string[]> {
  const keys: string[] = []
  const range: typeof allKeys = { ...allKeys }
  for (let pages = 0; pages < 100; pages++) {
    const { kvs, more } = await kv.range(range, { limit: 100, keysOnly: true })
    keys.push(...kvs.map(({ key }) => key.toString('latin1')))
    const last = kvs.at(-1)?.key
    if (!more || last === undefined) break
    const resource = objectLocation(root, last)?.resource
    const directory = resource ? `${root}${resource}/` : /^.[^/]*\/(?:[^/]*\/)?/s.exec(last.toString('latin1'))?.[0]
    const end = directory === undefined ? undefined : prefixRange(Buffer.from(directory, 'latin1')).end
    range.key = end ?? Buffer.concat([last, Buffer.of(0)])
  }
  return keys
}
