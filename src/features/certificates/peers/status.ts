import type { ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { peerPortOf } from '#desired/peer-port.ts'
import { reachedHosts } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { openPeerPort } from '#preflight/certificates/peer-port.ts'
import { recordNames } from '#preflight/unfinished.ts'
import type { StatusFacts, StatusSection } from '#session/status-section.ts'

/**
 * The part of `status` that warns if the peer port admits clients. etcd checks no roles there, so they could get around
 * theirs.
 */
export const peerPortSection: StatusSection<object, PkiStore | undefined> = {
  read: async (_, pki) => pki,
  evaluate: (facts, pki) => {
    const { cluster } = facts
    // With TLS, only `pki/` tells whom the port admits.
    const isKnown = pki !== undefined || cluster.tls.mode === 'off'
    const open = cluster.auth && isKnown ? openPeerPort(peerPortOf(cluster, pki)) : undefined
    const warning = open ?? notRestarted(facts, pki)
    if (warning === undefined) return { json: {} }
    const { code, message, next = [] } = warning
    return { json: {}, warnings: [{ host: undefined, code, message, next: [next].flat(), severity: 'note' }] }
  },
  needsAttention: () => false,
  lines: () => [],
}

/**
 * Warns of members that still run without the restriction. `pki/` records it before the restarts, which may have been
 * interrupted.
 */
function notRestarted(
  { cluster, observed, operation }: StatusFacts,
  pki: PkiStore | undefined,
): ErrorFacts | undefined {
  if (pki?.peerName !== 'required' || cluster.tls.mode === 'off') return undefined
  const limits = ['ETCD_PEER_CERT_ALLOWED_CN', 'ETCD_PEER_CERT_ALLOWED_HOSTNAME']
  const names = reachedHosts(observed).flatMap(([name, { process }]) =>
    process === undefined || limits.some((limit) => limit in process.environment) ? [] : [name],
  )
  if (names.length === 0) return undefined
  return {
    code: 'peer-port-open',
    message: `the peer port of ${names.join(', ')} still admits clients: the restart for this change is missing`,
    next: recordNames(operation).includes('tls enable')
      ? 'finish tls enable, which restarts the members'
      : `run the interrupted command again, or: ${suggest`tls isolate-peers`}`,
  }
}
