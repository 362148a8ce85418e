import { allowedByAll } from '#inventory/allowed-names.ts'
import type { Cluster } from '#inventory/model.ts'
import { namesHost } from '#pki/names-host.ts'
import { sansOf } from '#pki/sans.ts'

/** The common name of a peer certificate: the usual one, unless `peer-cert-allowed-cn` of a member rejects it. */
export function peerCommonName({ nodes }: Cluster, usual: string): string {
  const allowed = allowedByAll(nodes, 'peer-cert-allowed-cn') ?? [usual]
  return allowed.includes(usual) ? usual : (allowed[0] ?? usual)
}

/** Returns one name to add to a certificate, if none of `names` matches the port's `…-cert-allowed-hostname`. */
export function admittingNames(
  { nodes }: Pick<Cluster, 'nodes'>,
  port: 'client' | 'peer',
  names: readonly string[],
): string[] {
  const allowed = allowedByAll(nodes, `${port}-cert-allowed-hostname`) ?? []
  const sans = sansOf(names)
  return allowed.some((name) => namesHost(sans, name.toLowerCase())) ? [] : allowed.slice(0, 1)
}
