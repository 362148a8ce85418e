import type { EtcdStep } from '#desired/state.ts'
import { reachedHosts, withHost } from '#observe/state.ts'
import { revocationRecordOn, writeRevocationRecord } from '#steps/revocation-record.ts'
import { restartStep } from '#steps/rolling-restart.ts'
import { dueSerials, progressOn } from './progress.ts'
import { openConnections, withoutSockets } from './sockets.ts'

export const restartReason = 'it has connections from before a revocation'

/** Records which connections are older than the revocation of `serials`, and when the last of them has closed. */
export function recordConnections(serials: readonly string[]): EtcdStep {
  return {
    name: 'open connections',
    next: ({ cluster }, observed) =>
      reachedHosts(observed).flatMap(([host, hostState]) => {
        const due = dueSerials(cluster, hostState, serials)
        const { ended } = revocationRecordOn(cluster, hostState)
        const progress = progressOn(cluster, observed, host, serials)
        if (due.length > 0 && progress === 'ended') {
          const about = { host, what: 'record that the old connections have ended', why: 'none is left' }
          return writeRevocationRecord(cluster, observed, about, { due: [], ended: [...ended, ...due] })
        }
        if (progress !== 'unlisted') return []
        const connections = openConnections(observed, host)?.map(({ id }) => id)
        const about = { host, what: 'record the open connections', why: 'they may have a revoked certificate' }
        return writeRevocationRecord(cluster, observed, about, { due, ...(connections && { connections }), ended })
      }),
  }
}

/** Restarts the members that still have a recorded connection, the leader last. */
export const restartWithOldConnections: EtcdStep = restartStep({
  name: 'restart',
  replaces: () => [],
  reasonFor: ({ node }, _, { cluster }, observed) =>
    progressOn(cluster, observed, node.name) === 'open' ? restartReason : undefined,
  alter: (change) => ({
    ...change,
    predict: (before) => withHost(change.predict(before), change.host, () => withoutSockets),
  }),
})
