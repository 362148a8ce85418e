import { setTimeout as sleep } from 'node:timers/promises'

import pLimit from 'p-limit'

import { refusedError, type DeployError } from '#base/errors.ts'
import type { ConfirmHostKey } from './host-key.ts'

/** Asks the user about the host keys that one host shows at several addresses. */
export interface ConfirmAtAddresses {
  at(index: number): ConfirmHostKey
  /** Must be called when no more questions can come from this address. */
  settled(index: number): void
}

/** A host has one key, so the user is asked only once: about the preferred address, if that answers in time. */
export function confirmOnce(
  node: string,
  confirm: ConfirmHostKey,
  addressCount: number,
  graceMs: number,
): ConfirmAtAddresses {
  /** Each resolves when its address has queued its question, or will ask none. The addresses are in preferred order. */
  const hadItsTurn = Array.from({ length: addressCount }, () => Promise.withResolvers<void>())
  const oneQuestion = pLimit(1)
  const declined = new Set<string>()
  let accepted: PresentedKey | undefined
  const ask = async (shown: PresentedKey): Promise<boolean> => {
    if (accepted === undefined && !declined.has(shown.fingerprint)) {
      if (await confirm(shown.host, shown.fingerprint, shown.type)) accepted = shown
      else declined.add(shown.fingerprint)
    }
    if (accepted !== undefined && accepted.fingerprint !== shown.fingerprint) throw twoHostsError(node, accepted, shown)
    return accepted !== undefined
  }
  return {
    at: (index) => async (host, fingerprint, type) => {
      const preferred = hadItsTurn.slice(0, index).map(({ promise }) => promise)
      // If two different hosts answer, the faster one must not win
      if (preferred.length > 0) await Promise.race([Promise.all(preferred), sleep(graceMs)])
      const answer = oneQuestion(() => ask({ host, fingerprint, type }))
      hadItsTurn[index]?.resolve()
      return answer
    },
    settled: (index) => hadItsTurn[index]?.resolve(),
  }
}

interface PresentedKey {
  host: string
  fingerprint: string
  type: string
}

function twoHostsError(node: string, accepted: PresentedKey, shown: PresentedKey): DeployError {
  return refusedError({
    host: node,
    code: 'host-key-of-another',
    message: `the host that answers at ${shown.host} is not ${node}: it has another host key`,
    tried: `checking the host key of ${shown.host}`,
    answered: [
      `${accepted.host} showed ${accepted.type} ${accepted.fingerprint}, which was accepted`,
      `${shown.host} showed ${shown.type} ${shown.fingerprint}`,
    ].join('\n'),
    next: [
      `find out which of the two is ${node}`,
      `if it is not the accepted one: remove the line of ${accepted.host} from known_hosts (ssh-keygen -R) and run the same command again`,
    ],
  })
}
