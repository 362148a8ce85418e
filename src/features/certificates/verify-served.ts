import { memberLeafName } from '#desired/certificate-names.ts'
import { wireCredentials } from '#desired/peer-port.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { observeWires } from '#observe/network/tls-endpoints.ts'
import type { PkiStore } from '#pki/store.ts'

type Use = 'server' | 'peer'

export interface ServedProof {
  /** Members that do not serve their newest certificate. */
  stale: { host: string; use: Use; serial: string; desired: string }[]
  notSeen: { host: string; use: Use; why: string }[]
}

/** Compares the certificates that members serve in TLS handshakes with the newest ones in `pki/`. */
export async function proveServed(context: Omit<ObserveContext, 'emit'>, store: PkiStore): Promise<ServedProof> {
  const { cluster } = context
  const connections = new Map([...context.connections].filter(([, { kind }]) => kind === 'connected'))
  const proof: ServedProof = { stale: [], notSeen: [] }
  for (const [host, wire] of await observeWires(
    { ...context, connections },
    wireCredentials(cluster, store),
    'metrics',
  ))
    for (const use of ['server', 'peer'] as const) {
      const observed = wire[use]
      const desired = store.leaf(memberLeafName(cluster, host), use)?.serial
      if (observed.kind === 'not-seen') proof.notSeen.push({ host, use, why: observed.why })
      else if (desired !== undefined && observed.certificate.serial !== desired)
        proof.stale.push({ host, use, serial: observed.certificate.serial, desired })
    }
  return proof
}
