import { nearest } from '#base/nearest.ts'
import { prefixRange } from '#etcd/kv/model.ts'
import type { KeySearch } from '../selection.ts'
import type { NamespaceEvent } from './deletions.ts'
import { keyAt, namespaceName } from './layout.ts'

/**
 * Returns advice if the namespace neither exists nor is in the events. The advice is never a command to paste, because
 * a wrong guess would restore another namespace.
 */
export async function mistypedAdvice(
  { root, member }: Pick<KeySearch, 'root' | 'member'>,
  namespace: string,
  events: readonly NamespaceEvent[],
): Promise<string | undefined> {
  const prefix = keyAt(root, 'namespaces/')
  const { kvs, more } = await member.kv.range(prefixRange(prefix), { keysOnly: true, limit: 20_000 })
  const names = new Set([
    ...events.filter((each) => each.root === root).map((each) => each.namespace),
    ...kvs.map(({ key }) => key.toString('latin1', prefix.length)).filter((name) => namespaceName.test(name)),
  ])
  if (more || names.has(namespace)) return undefined
  const close = nearest(namespace, names)
  if (close !== undefined) return `did you mean --namespace ${close}?`
  return names.size === 0
    ? "etcd has no namespace at all under this prefix: check kube-apiserver's --etcd-prefix"
    : 'check the name of the namespace'
}
