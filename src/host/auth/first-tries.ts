import type { SecretSource } from '#inventory/model.ts'

/**
 * Tries a password that several hosts share on one host first, because a wrong password on seven hosts would lock a
 * central account. Once one host has accepted the password, all others try it at the same time. A host that refused a
 * password never gets it again. If the first host does not answer in time, the next one tries.
 */
export interface FirstTries {
  /** Waits while another host tries the password for the first time. */
  turn(use: Use, source: SecretSource, host: string): Promise<Turn>
  /** If the password must not be tried on this host, returns the host that refused it. Does not wait. */
  refusedAt(use: Use, source: SecretSource, host: string): string | undefined
}

export type Use = 'login' | 'sudo'

export type Turn = { kind: 'refused'; at: string } | { kind: 'try'; end: (outcome: Outcome) => void }

/** `unknown` means that the login ended before the host accepted or refused the password. */
export type Outcome = 'right' | 'wrong' | 'unknown'

export function firstTries(patienceMs = defaultPatienceMs): FirstTries {
  const all = new Map<string, Shared>()
  const sharedBy = (use: Use, source: SecretSource): Shared => {
    const key = JSON.stringify([use, source])
    const shared = all.get(key) ?? { isTaken: false, refusedBy: new Set(), trying: undefined }
    all.set(key, shared)
    return shared
  }
  return {
    refusedAt: (use, source, host) => refusedAt(sharedBy(use, source), host),
    async turn(use, source, host) {
      const shared = sharedBy(use, source)
      for (;;) {
        const at = refusedAt(shared, host)
        if (at !== undefined) return { kind: 'refused', at }
        if (shared.isTaken) return { kind: 'try', end: (outcome) => learn(shared, host, outcome) }
        if (shared.trying === undefined) return { kind: 'try', end: beginTry(shared, host, patienceMs) }
        await shared.trying
      }
    },
  }
}

/** Hosts refuse a password within this time, unless sudo waits minutes for an unreachable directory service. */
const defaultPatienceMs = 10_000

/** The results of one password on all hosts. */
interface Shared {
  isTaken: boolean
  refusedBy: Set<string>
  /** The first try, while it is in progress. */
  trying: Promise<void> | undefined
}

function refusedAt({ isTaken, refusedBy }: Shared, host: string): string | undefined {
  if (refusedBy.has(host)) return host
  // If another host accepted the password, a refusal concerns only the host that refused it
  return isTaken ? undefined : [...refusedBy][0]
}

function learn(shared: Shared, host: string, outcome: Outcome): void {
  if (outcome === 'right') shared.isTaken = true
  if (outcome === 'wrong') shared.refusedBy.add(host)
}

function beginTry(shared: Shared, host: string, patienceMs: number): (outcome: Outcome) => void {
  const { promise, resolve } = Promise.withResolvers<void>()
  const passOn = (): void => {
    if (shared.trying === promise) shared.trying = undefined
    resolve()
  }
  const patience = setTimeout(passOn, patienceMs)
  shared.trying = promise
  return (outcome) => {
    clearTimeout(patience)
    learn(shared, host, outcome)
    passOn()
  }
}
