import { setTimeout as sleep } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'

import type { Clients, Recorder } from '../../instruments/recorder.ts'

/**
 * During a run without pauses clients must notice new CAs, certificates and addresses by themselves. Returns the function that stops
 * this.
 */
export function followClients(recorder: Recorder, clientsNow: () => Promise<Clients>): () => Promise<void> {
  let stopping = false
  const following = (async () => {
    let last = ''
    while (!stopping) {
      // While files are being replaced there may be no valid set.
      const current = await clientsNow()
        .then(validated)
        .catch(() => undefined)
      const seen = JSON.stringify(current ?? last)
      if (current !== undefined && last !== '' && seen !== last) recorder.use(current)
      if (current !== undefined) last = seen
      await sleep(100)
    }
  })()
  return async () => {
    stopping = true
    await following
  }
}

/** Throws if a renewal came between the reads of the certificate and its key. */
function validated(clients: Clients): Clients {
  createSecureContext(clients.tls)
  return clients
}
