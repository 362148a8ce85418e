import { suggest } from '#base/suggest.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { isAddress } from '#inventory/network/address.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * Returns the names and addresses that the server certificate of a member contains. They come from `pki/`, because
 * adopted certificates and those of a CA with name constraints may lack `localhost`. Before the first `up`, they come
 * from the inventory.
 */
export function serverNames(cluster: Cluster, store: PkiStore | undefined, { name, sans }: Node): string[] {
  const certificate = store?.leaf(memberLeafName(cluster, name), 'server')?.certificate
  if (certificate !== undefined) return [...certificate.dnsNames, ...certificate.ipAddresses]
  return ['localhost', '127.0.0.1', '::1', ...sans, ...cluster.tls.sans]
}

export function commonServerNames(cluster: Cluster, store: PkiStore | undefined): string[] {
  const [first = [], ...others] = cluster.nodes.map((node) => serverNames(cluster, store, node))
  return first.filter((name) => others.every((names) => names.includes(name)))
}

/** Whether a certificate with these names is valid for `name`. */
export function namesCover(names: readonly string[], name: string): boolean {
  return names.includes(name) || (!isAddress(name) && names.includes(name.replace(/^[^.]+/, '*')))
}

/** Returns what the user must do to get these names into the certificates. */
export function toAddNames({ tls }: Cluster, names: readonly string[]): string {
  const unlisted = names.filter((name) => !tls.sans.includes(name)).map((name) => `'${name}'`)
  const edit = unlisted.length === 0 ? '' : `add ${unlisted.join(' and ')} to tls.sans in the inventory, then `
  return `${edit}run: ${suggest`up`}`
}

/** Returns a name by which a client can verify every member. */
export function sniOf(common: readonly string[]): string | undefined {
  return common.includes('localhost') ? 'localhost' : common.find((name) => !isAddress(name) && !name.startsWith('*'))
}
