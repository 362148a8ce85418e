import { suggest } from '#base/suggest.ts'
import { sharedLeafName } from '#desired/certificate-names.ts'
import type { Cluster } from '#inventory/model.ts'
import { isUsersClient } from '#pki/own-client.ts'
import { isReplaced, stillValid } from '#pki/previous-certificates.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * Names the replaced certificates that stay valid because a client may still use them: those of clients, and those of
 * another tool. `only` limits this to one name.
 */
export function previousNotes({ tls, nodes }: Cluster, store: PkiStore, only?: string): string[] {
  if (tls.mode !== 'mutual') return []
  const replaced = store.issued.filter(
    (leaf) => (only ?? leaf.name) === leaf.name && (isUsersClient(leaf) || leaf.adopted) && isReplaced(store, leaf),
  )
  const names = new Set(stillValid(store, replaced, new Date()).map(({ name }) => name))
  return [...names].map((name) => {
    const [whose, target] = name === sharedLeafName ? ['the members', nodes[0]?.name ?? name] : [name, name]
    return `the previous certificates of ${whose} stay valid; once no client uses them: ${suggest`certs revoke ${target} --previous`}`
  })
}
