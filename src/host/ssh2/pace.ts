import { setTimeout as sleep } from 'node:timers/promises'

import type { Client, ClientChannel } from 'ssh2'

import { limitUnconfirmed, roundTripMs } from './internals.ts'

/** With a round trip of `nearMs`, this still allows 100 MB/s, which is more than gzip reads. */
const unconfirmedBytes = 256 * 1024
const nearMs = 2.5

/** A busy controller or host answers late at times. */
const maxTries = 10
const pauseMs = 10

/**
 * sshd buffers 2 MiB for a command that reads slowly, and spends most of its time copying that buffer. Only a far host
 * needs so much data under way.
 */
export async function paceIfNear(ssh: Client, session: ClientChannel): Promise<void> {
  let isNear = false
  limitUnconfirmed(ssh, session, unconfirmedBytes, () => isNear)
  for (let tries = 0; tries < maxTries && !isNear && !session.destroyed; tries++) {
    await sleep(pauseMs, undefined, { ref: false })
    isNear = (await roundTripMs(ssh).catch(() => Infinity)) <= nearMs
  }
}
