import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { authorityFor, leafKinds } from '#pki/authorities.ts'
import type { PkiStore } from '#pki/store.ts'
import { memberLeafName, sharedLeafName } from './certificate-names.ts'
import { adminName } from './certificate-requests.ts'

/** Without the key of the CA, a member whose certificates are not in `pki/` cannot be set up. */
export function refuseUnsignable(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
  selectedNodes: ReadonlySet<NodeName> | undefined,
): void {
  if (cluster.tls.mode === 'off') return
  for (const { name } of cluster.nodes) {
    if (selectedNodes?.has(name) === false || reached(observed, name) === undefined) continue
    const kind = (['server', 'peer'] as const).find(
      (each) => !store.canSign(each) && store.leaf(memberLeafName(cluster, name), each) === undefined,
    )
    if (kind === undefined) continue
    throw refusedError({
      host: name,
      message: `no certificate can be issued for this node: the key of the CA "${store.ca(store.generation, kind).subject}" is lost`,
      next: [
        `if it is a member, remove it for now: ${suggest`member remove ${name}`}`,
        `replace the CA, then add the node: ${suggest`rotate-certs --ca`}`,
      ],
    })
  }
}

/** Returns when the first certificate of a member expires that cannot be renewed, because the key of its CA is lost. */
export function endOfKeylessCa(store: PkiStore, generation: number): Date | undefined {
  const members = (store.records.formed?.members ?? store.issued).map(({ name }) => name)
  const kinds = leafKinds.filter((kind) => authorityFor(store.authorities, generation, kind)?.hasNoKey === true)
  return [...members, sharedLeafName, adminName]
    .flatMap((name) => kinds.flatMap((kind) => store.leaf(name, kind, generation)?.certificate.notAfter ?? []))
    .toSorted((one, other) => one.getTime() - other.getTime())[0]
}
