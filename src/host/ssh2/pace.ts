import { setTimeout as sleep } from 'node:timers/promises'

import type { Client, ClientChannel } from 'ssh2'

import { limitUnconfirmed, roundTripMs } from './internals.ts'

/** With a round trip of `nearMs`, this still allows 100 MB/s, which is more than gzip reads. */
const unconfirmedBytes = 256 * 1024
const nearMs = 2.5

/** Measure the round trip several times, because a busy controller or host sometimes answers late. */
const maxTries = 10
const pauseMs = 10

/**
 * Limits the unconfirmed data of an upload if the round trip is short. For a command that reads slowly, sshd buffers 2
 * MiB and spends most of its time copying that buffer. Only a distant host needs so much data in flight.
 */
export async function paceIfNear(ssh: Client, session: ClientChannel): Promise<void> {
  let isNear = false
  limitUnconfirmed(ssh, session, unconfirmedBytes, () => isNear)
  for (let tries = 0; tries < maxTries && !isNear && !session.destroyed; tries++) {
    await sleep(pauseMs, undefined, { ref: false })
    isNear = (await roundTripMs(ssh).catch(() => Infinity)) <= nearMs
  }
}
