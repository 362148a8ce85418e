import type { AnyAuthMethod } from 'ssh2'

import { DeployError } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import type { PasswordOutcome } from './first-tries.ts'
import { loginAdvice } from './login-advice.ts'
import { loginMethods, type LoginMeans, type LoginProgress, type LoginMethod } from './login-methods.ts'

/** Tries the authentication methods one after the other and records each result. */
export interface Login {
  /**
   * Returns the next method to try, or false after the last. ssh2 calls it at the start, and after each method that has
   * not completed the login. `allowedMethods`: the server's list, or null if it is unknown. `partial`: the last method
   * succeeded, but another is required.
   */
  next(allowedMethods: readonly string[] | null, partial: boolean): Promise<AnyAuthMethod | false>
  /** Resolves if the server prompts for something that nobody can answer, so that the caller can end the login. */
  gaveUp: Promise<void>
  /** Must be called at the end of every login, successful or not. */
  over(hasSucceeded: boolean): void
  /** After a successful login, returns the public key that the server has accepted, if any. */
  acceptedKey(): Buffer | undefined
  /** Returns the error for a login in which no method has succeeded. `where` names the address. */
  failure(where: string, reason?: string): Promise<DeployError>
}

/** Starts one SSH login with ssh2. `means` has the keys and passwords that may be tried. */
export function login(target: SshTarget, means: LoginMeans): Login {
  // What was tried or skipped, in words, for the error if the login fails.
  const tried: string[] = [...means.keys.notes]
  const { promise: gaveUp, resolve: resolveGaveUp } = Promise.withResolvers<void>()
  const progress: LoginProgress = {
    needsSecondFactor: false,
    isPasswordAccepted: false,
    hasReadPassword: false,
    isRefusedByAgent: false,
    passwordOutcome: undefined,
    giveUp() {
      reportPassword('unknown')
      resolveGaveUp()
    },
  }
  const remainingMethods = loginMethods(target, means, progress, tried)
  let serverMethods: readonly string[] = []
  let lastMethod: LoginMethod | undefined
  let hasBegun = false
  let firstFactorKey: Buffer | undefined

  // Reports, once, how the password that is being tried has fared. Does nothing if none is being tried.
  const reportPassword = (outcome: PasswordOutcome): void => {
    progress.passwordOutcome?.(outcome)
    progress.passwordOutcome = undefined
  }
  return {
    async next(allowedMethods, partial) {
      // First record how the previous method has ended. If it was accepted, this call means that a second factor is
      // needed.
      const wasAccepted = partial || lastMethod?.isTaken?.() === true
      if (wasAccepted) progress.needsSecondFactor = true
      if (wasAccepted) firstFactorKey ??= lastMethod?.publicKey
      if (wasAccepted && lastMethod?.needs === 'password') progress.isPasswordAccepted = true
      if (lastMethod?.isRefusedByAgent?.() === true) {
        progress.isRefusedByAgent = true
        tried.push(`${tried.pop()}: the server accepts it, but the agent refused to sign`)
      }
      reportPassword(wasAccepted ? 'right' : 'wrong')
      // Only the methods that use an agent's key have `isTaken`, which says that the server has accepted the key.
      const wasAgentKeyAccepted = lastMethod?.isTaken !== undefined && wasAccepted
      const needsMethodList = hasBegun ? wasAgentKeyAccepted : mustAskFirst(remainingMethods)
      lastMethod = undefined
      hasBegun = true
      // After an agent's key, ssh2 does not report which methods the server accepts. The method `none` makes the server
      // list them. As the first method, sshd does not count it as a failure.
      if (needsMethodList && remainingMethods.length > 0)
        return { type: 'none', username: target.user } as unknown as AnyAuthMethod
      serverMethods = allowedMethods ?? serverMethods
      // Take the next method that the server allows. `needs` is its name in SSH, such as `publickey`.
      for (;;) {
        const candidate = remainingMethods.shift()
        if (candidate === undefined) return false
        if (candidate.mayBeTried?.() === false) continue
        if (allowedMethods !== null && !allowedMethods.includes(candidate.needs)) {
          if (!progress.needsSecondFactor) tried.push(`${candidate.name}: not accepted by the server`)
          continue
        }
        // keyboard-interactive would send the same password as the method `password`: do not try a wrong one twice.
        if (
          candidate.needs === 'keyboard-interactive' &&
          allowedMethods?.includes('password') === true &&
          !progress.needsSecondFactor
        )
          continue
        const method = await candidate.method()
        if (method === undefined) continue
        tried.push(progress.needsSecondFactor ? `${candidate.name}, as a second factor` : candidate.name)
        lastMethod = candidate
        return method
      }
    },
    gaveUp,
    over: (hasSucceeded) => reportPassword(hasSucceeded ? 'right' : 'unknown'),
    acceptedKey: () => firstFactorKey ?? lastMethod?.publicKey,
    async failure(where, reason) {
      // When `MaxAuthTries` is reached, sshd disconnects instead of refusing the password, so count that as wrong.
      reportPassword('wrong')
      const failure = new DeployError({
        host: means.name,
        code: 'ssh-login-failed',
        message: `SSH login as ${target.user} on ${where} failed: no authentication method succeeded`,
        tried: tried.length === 0 ? 'nothing: no key, agent or password is given' : tried.join('; '),
        answered: reason ?? (serverMethods.length === 0 ? 'nothing' : `the server accepts ${serverMethods.join(', ')}`),
        next: loginAdvice(target, means.keys.identities, {
          isRefusedByAgent: progress.isRefusedByAgent,
          hasOfferedKey: means.keys.offers.length > 0,
          isKeyAccepted: progress.needsSecondFactor && !progress.isPasswordAccepted,
          wantsPassword:
            progress.needsSecondFactor && serverMethods.includes('password') && target.password === undefined,
          wantsPerson:
            progress.needsSecondFactor &&
            serverMethods.includes('keyboard-interactive') &&
            means.askPerson === undefined,
        }),
      })
      // A failed login with a password must not be repeated in this run, because it could lock the account.
      if (progress.hasReadPassword) means.past.refused(failure)
      return failure
    },
  }
}

/** If a password may follow an agent's keys, the server is first asked for its methods: it may accept no password. */
function mustAskFirst(methods: readonly LoginMethod[]): boolean {
  return (
    methods[0]?.isTaken !== undefined &&
    methods.some(({ needs, mayBeTried }) => needs !== 'publickey' && mayBeTried?.() !== false)
  )
}
