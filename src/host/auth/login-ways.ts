import type { AnyAuthMethod } from 'ssh2'
import type ssh2 from 'ssh2'

import type { Secret } from '#base/secret.ts'
import type { RevealSecret, SshTarget } from '#inventory/model.ts'
import { OneKey } from './agent.ts'
import type { FirstTries, Outcome } from './first-tries.ts'
import type { KeyOffers } from './key-offers.ts'
import type { PastLogin } from './past-logins.ts'
import { answerPrompts } from './second-factor.ts'

export interface LoginMeans {
  /** The host's name in messages. */
  name: string
  keys: KeyOffers
  reveal: RevealSecret
  tries: FirstTries
  past: PastLogin
  /** Asks the user for a second factor. Not set if there is no terminal. */
  askPerson: ((question: string) => Promise<Secret>) | undefined
}

/** The state of a login between two authentication methods. */
export interface Progress {
  /** If the server has accepted the password, the next prompt asks for something else. */
  isPasswordTaken: boolean
  /** The server accepted one factor and requires another. */
  needsSecondFactor: boolean
  /** The login used more than keys. */
  hasAnswered: boolean
  isRefusedByAgent: boolean
  /** Reports the result of the password that is being tried. */
  passwordOutcome: ((outcome: Outcome) => void) | undefined
  giveUp: () => void
}

/** An authentication method, with its key or password. */
export interface Way {
  name: string
  needs: string
  /** Returns false if the method must not be tried at this point. */
  isFor?: () => boolean
  /** Returns undefined if the method cannot be tried, and adds the reason to `tried`. */
  method(): Promise<AnyAuthMethod | undefined>
  /** Only for a key in an agent: whether the server accepted the key and the agent signed. */
  isTaken?: () => boolean
  isRefusedByAgent?: () => boolean
}

/** Lists all methods in the order in which they are tried. Adds to `tried` why a method could not be tried. */
export function loginWays(target: SshTarget, means: LoginMeans, progress: Progress, tried: string[]): Way[] {
  const username = target.user
  const ways: Way[] = means.keys.offers.map((offer): Way => {
    if (!('agent' in offer))
      return {
        name: offer.name,
        needs: 'publickey',
        method: async () => ({ type: 'publickey', username, key: offer.key }),
      }
    const agent = new OneKey(offer.agent, offer.key)
    return {
      name: offer.name,
      needs: 'publickey',
      method: async () => ({ type: 'agent', username, agent: agent as ssh2.BaseAgent }),
      isTaken: () => agent.hasSigned,
      isRefusedByAgent: () => agent.hasRefused,
    }
  })
  const source = target.password
  const password = async (): Promise<string | undefined> => {
    if (source === undefined) return undefined
    const secret = await means.reveal(source).catch((error: unknown) => {
      means.past.refused(error)
      throw error
    })
    progress.hasAnswered = true
    const turn = await means.tries.turn('login', source, means.name)
    if (turn.kind === 'try') progress.passwordOutcome = turn.end
    else
      tried.push(`password: not tried here, because ${turn.at} refused it (repeated wrong passwords lock an account)`)
    return turn.kind === 'try' ? secret.reveal() : undefined
  }
  if (source !== undefined)
    ways.push({
      name: 'password',
      needs: 'password',
      method: async () => {
        const given = await password()
        return given === undefined ? undefined : { type: 'password', username, password: given }
      },
    })
  ways.push({
    name: source === undefined ? 'keyboard-interactive' : 'keyboard-interactive with the password',
    needs: 'keyboard-interactive',
    // Without a password, use this method only for the second factor: otherwise each host would ask the user a question
    isFor: () => source !== undefined || progress.needsSecondFactor,
    method: async () => {
      const given = progress.isPasswordTaken ? undefined : await password()
      if (given === undefined && !progress.needsSecondFactor) return undefined
      const { name, askPerson, past } = means
      const onPersonWanted = (): void => past.wantedPerson()
      // A second factor can also be a push message to a phone, without a prompt
      if (given === undefined) onPersonWanted()
      const answering = { name, askPerson, onPersonWanted, giveUp: progress.giveUp }
      return { type: 'keyboard-interactive', username, prompt: answerPrompts(answering, given, tried) }
    },
  })
  return ways
}
