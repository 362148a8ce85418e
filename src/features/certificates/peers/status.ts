import { peerPortOf } from '../../../desired/peer-port.ts'
import type { PkiStore } from '../../../pki/store.ts'
import { openPeerPort } from '../../../preflight/peer-port.ts'
import type { StatusSection } from '../../../session/status-section.ts'

/** Warns if clients can get around their roles at the peer port. */
export const peerPortSection: StatusSection<object, PkiStore | undefined> = {
  read: async (_, pki) => pki,
  evaluate: ({ cluster }, pki) => {
    const isKnown = pki !== undefined || cluster.tls.mode === 'off'
    const open = cluster.auth && isKnown ? openPeerPort(peerPortOf(cluster, pki)) : undefined
    if (open === undefined) return { json: {} }
    const { code, message, next = [] } = open
    return { json: {}, warnings: [{ host: undefined, code, message, next: [next].flat() }] }
  },
  needsAttention: () => false,
  lines: () => [],
}
