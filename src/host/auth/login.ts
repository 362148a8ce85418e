import type { AnyAuthMethod } from 'ssh2'

import { DeployError } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import type { Outcome } from './first-tries.ts'
import { loginAdvice } from './login-advice.ts'
import { loginWays, type LoginMeans, type Progress, type Way } from './login-ways.ts'

/** Tries the authentication methods one after the other and records each result. */
export interface Login {
  /**
   * Returns the next method that the server accepts, or false after the last. `partial`: the last one succeeded, but
   * another is required.
   */
  next(accepted: readonly string[] | null, partial: boolean): Promise<AnyAuthMethod | false>
  /** Resolves if the server asks a question that cannot be answered. */
  gaveUp: Promise<void>
  /** Must be called at the end of every login, successful or not. */
  over(hasSucceeded: boolean): void
  failure(where: string, reason?: string): Promise<DeployError>
}

export function login(target: SshTarget, means: LoginMeans): Login {
  const tried: string[] = [...means.keys.notes]
  const { promise: gaveUp, resolve } = Promise.withResolvers<void>()
  const progress: Progress = {
    needsSecondFactor: false,
    isPasswordTaken: false,
    hasAnswered: false,
    isRefusedByAgent: false,
    passwordOutcome: undefined,
    giveUp() {
      passwordEnds('unknown')
      resolve()
    },
  }
  const ways = loginWays(target, means, progress, tried)
  let offered: readonly string[] = []
  let last: Way | undefined
  let hasBegun = false

  const passwordEnds = (outcome: Outcome): void => {
    progress.passwordOutcome?.(outcome)
    progress.passwordOutcome = undefined
  }
  return {
    async next(accepted, partial) {
      const isTaken = partial || last?.isTaken?.() === true
      if (isTaken) progress.needsSecondFactor = true
      if (isTaken && last?.needs === 'password') progress.isPasswordTaken = true
      if (last?.isRefusedByAgent?.() === true) {
        progress.isRefusedByAgent = true
        tried.push(`${tried.pop()}: the server accepts it, but the agent refused to sign`)
      }
      passwordEnds(isTaken ? 'right' : 'wrong')
      const knowsMethods = hasBegun ? last?.isTaken === undefined || !isTaken : !mustAskFirst(ways)
      last = undefined
      hasBegun = true
      // After an agent's key, ssh2 does not report which methods the server accepts. The method `none` makes the server
      // list them. As the first method, sshd does not count it as a failure.
      if (!knowsMethods && ways.length > 0) return { type: 'none', username: target.user } as unknown as AnyAuthMethod
      offered = accepted ?? offered
      for (;;) {
        const way = ways.shift()
        if (way === undefined) return false
        if (way.isFor?.() === false) continue
        if (accepted !== null && !accepted.includes(way.needs)) {
          if (!progress.needsSecondFactor) tried.push(`${way.name}: not accepted by the server`)
          continue
        }
        // Both methods use the same password: do not try a wrong one twice
        if (
          way.needs === 'keyboard-interactive' &&
          accepted?.includes('password') === true &&
          !progress.needsSecondFactor
        )
          continue
        const method = await way.method()
        if (method === undefined) continue
        tried.push(progress.needsSecondFactor ? `${way.name}, as a second factor` : way.name)
        last = way
        return method
      }
    },
    gaveUp,
    over: (hasSucceeded) => passwordEnds(hasSucceeded ? 'right' : 'unknown'),
    async failure(where, reason) {
      // At the last failure that it allows, sshd disconnects without refusing the password
      passwordEnds('wrong')
      const failure = new DeployError({
        host: means.name,
        code: 'ssh-login-failed',
        message: `SSH login as ${target.user} on ${where} failed: no authentication method succeeded`,
        tried: tried.length === 0 ? 'nothing: no key, agent or password is given' : tried.join('; '),
        answered: reason ?? (offered.length === 0 ? 'nothing' : `the server accepts ${offered.join(', ')}`),
        next: loginAdvice(target, means.keys.identities, {
          isRefusedByAgent: progress.isRefusedByAgent,
          hasOfferedKey: means.keys.offers.length > 0,
          isKeyTaken: progress.needsSecondFactor && !progress.isPasswordTaken,
          wantsPassword: progress.needsSecondFactor && offered.includes('password') && target.password === undefined,
          wantsPerson:
            progress.needsSecondFactor && offered.includes('keyboard-interactive') && means.askPerson === undefined,
        }),
      })
      if (progress.hasAnswered) means.past.refused(failure)
      return failure
    },
  }
}

/** If a password may follow an agent's keys, the server is first asked for its methods: it may accept no password. */
function mustAskFirst(ways: readonly Way[]): boolean {
  return ways[0]?.isTaken !== undefined && ways.some(({ needs, isFor }) => needs !== 'publickey' && isFor?.() !== false)
}
