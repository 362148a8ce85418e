import type { SecretSource } from '#inventory/model.ts'

/**
 * Tries a password that several hosts share on one host first, because a wrong password on seven hosts would lock a
 * central account. Once one host has accepted the password, all others try it at the same time. A host that refused a
 * password never gets it again. If the first host does not answer in time, the next one tries.
 */
export interface FirstTries {
  /** Waits while another host tries the password for the first time. */
  turn(use: PasswordUse, source: SecretSource, host: string): Promise<Turn>
  /** If the password must not be tried on this host, returns the host that refused it. Does not wait. */
  refusedAt(use: PasswordUse, source: SecretSource, host: string): string | undefined
}

export type PasswordUse = 'login' | 'sudo'

/**
 * `refused`: do not try the password, as the host `at` has refused it. `try`: try it, then report the outcome to `end`.
 */
export type Turn = { kind: 'refused'; at: string } | { kind: 'try'; end: (outcome: PasswordOutcome) => void }

/** `unknown` means that the login ended before the host accepted or refused the password. */
export type PasswordOutcome = 'right' | 'wrong' | 'unknown'

export function firstTries(maxWaitMs = defaultMaxWaitMs): FirstTries {
  const resultsByPassword = new Map<string, PasswordResults>()
  const resultsFor = (use: PasswordUse, source: SecretSource): PasswordResults => {
    const key = JSON.stringify([use, source])
    return resultsByPassword.getOrInsertComputed(key, () => ({
      isAccepted: false,
      refusedBy: new Set(),
      firstTry: undefined,
    }))
  }
  return {
    refusedAt: (use, source, host) => refusedAt(resultsFor(use, source), host),
    async turn(use, source, host) {
      const results = resultsFor(use, source)
      for (;;) {
        const refusingHost = refusedAt(results, host)
        if (refusingHost !== undefined) return { kind: 'refused', at: refusingHost }
        if (results.isAccepted) return { kind: 'try', end: (outcome) => recordOutcome(results, host, outcome) }
        if (results.firstTry === undefined) return { kind: 'try', end: beginTry(results, host, maxWaitMs) }
        await results.firstTry
      }
    },
  }
}

/** Hosts refuse a password within this time, unless sudo waits minutes for an unreachable directory service. */
const defaultMaxWaitMs = 10_000

/** The results of one password on all hosts. */
interface PasswordResults {
  isAccepted: boolean
  refusedBy: Set<string>
  /** The first try, while it is in progress. */
  firstTry: Promise<void> | undefined
}

function refusedAt({ isAccepted, refusedBy }: PasswordResults, host: string): string | undefined {
  if (refusedBy.has(host)) return host
  // If another host accepted the password, a refusal concerns only the host that refused it
  return isAccepted ? undefined : [...refusedBy][0]
}

function recordOutcome(results: PasswordResults, host: string, outcome: PasswordOutcome): void {
  if (outcome === 'right') results.isAccepted = true
  if (outcome === 'wrong') results.refusedBy.add(host)
}

function beginTry(results: PasswordResults, host: string, maxWaitMs: number): (outcome: PasswordOutcome) => void {
  const { promise, resolve } = Promise.withResolvers<void>()
  const letNextHostTry = (): void => {
    if (results.firstTry === promise) results.firstTry = undefined
    resolve()
  }
  const timer = setTimeout(letNextHostTry, maxWaitMs)
  results.firstTry = promise
  return (outcome) => {
    clearTimeout(timer)
    recordOutcome(results, host, outcome)
    letNextHostTry()
  }
}
