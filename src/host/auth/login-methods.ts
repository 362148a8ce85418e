import type { AnyAuthMethod } from 'ssh2'
import type ssh2 from 'ssh2'

import type { Secret } from '#base/secret.ts'
import type { RevealSecret, SshTarget } from '#inventory/model.ts'
import { OneKey } from './agent.ts'
import type { FirstTries, PasswordOutcome } from './first-tries.ts'
import type { KeyOffers } from './key-offers.ts'
import type { PastLogin } from './past-logins.ts'
import { answerPrompts } from './second-factor.ts'

/** All that a login to one host can use, besides the host's SSH settings. */
export interface LoginMeans {
  /** The host's name in messages. */
  name: string
  keys: KeyOffers
  reveal: RevealSecret
  /** Lets one host try a shared password before the others do. */
  tries: FirstTries
  /** The results of earlier logins to this host, which decide whether a login may be repeated. */
  past: PastLogin
  /** Asks the user for a second factor. Not set if there is no terminal. */
  askPerson: ((question: string) => Promise<Secret>) | undefined
}

/** The state of a login between two authentication methods. */
export interface LoginProgress {
  /** If the server has accepted the password, the next prompt asks for something else. */
  isPasswordAccepted: boolean
  /** The server accepted one factor and requires another. */
  needsSecondFactor: boolean
  /** The login has read the password to try it, so it did not use keys only. */
  hasReadPassword: boolean
  isRefusedByAgent: boolean
  /** Tells the other hosts that wait for it whether the password that is being tried was accepted. */
  passwordOutcome: ((outcome: PasswordOutcome) => void) | undefined
  /** Ends the login if the server asks a question that cannot be answered. */
  giveUp: () => void
}

/** An authentication method, with its key or password. */
export interface LoginMethod {
  name: string
  /** SSH's name of the method, such as `publickey`, which the server must list as allowed. */
  needs: string
  /** The public key, in SSH's wire format. */
  publicKey?: Buffer
  /** Returns false if the method must not be tried at this point. */
  mayBeTried?: () => boolean
  /** Prepares the method for ssh2. Returns undefined if it cannot be tried. */
  method(): Promise<AnyAuthMethod | undefined>
  /** Only for a key in an agent: whether the server accepted the key and the agent signed. */
  isTaken?: () => boolean
  isRefusedByAgent?: () => boolean
}

/**
 * Lists the authentication methods for an SSH login, in the order in which they are tried: keys, password,
 * keyboard-interactive. `tried` collects lines for the error message; a method that cannot be tried adds the reason.
 */
export function loginMethods(
  target: SshTarget,
  means: LoginMeans,
  progress: LoginProgress,
  tried: string[],
): LoginMethod[] {
  const username = target.user
  const methods: LoginMethod[] = means.keys.offers.map((offer): LoginMethod => {
    if (!('agent' in offer))
      return {
        name: offer.name,
        needs: 'publickey',
        publicKey: offer.key.getPublicSSH(),
        method: async () => ({ type: 'publickey', username, key: offer.key }),
      }
    const agent = new OneKey(offer.agent, offer.key)
    return {
      name: offer.name,
      needs: 'publickey',
      publicKey: offer.key.getPublicSSH(),
      method: async () => ({ type: 'agent', username, agent: agent as ssh2.BaseAgent }),
      isTaken: () => agent.hasSigned,
      isRefusedByAgent: () => agent.hasRefused,
    }
  })
  const passwordSource = target.password
  const passwordToTry = async (): Promise<string | undefined> => {
    if (passwordSource === undefined) return undefined
    const secret = await means.reveal(passwordSource).catch((error: unknown) => {
      // If the password cannot be read, later logins fail with the same error instead of asking again.
      means.past.refused(error)
      throw error
    })
    progress.hasReadPassword = true
    // Wait while another host tries the same password for the first time. If it was refused there, do not send it here.
    const turn = await means.tries.turn('login', passwordSource, means.name)
    if (turn.kind === 'try') progress.passwordOutcome = turn.end
    else
      tried.push(`password: not tried here, because ${turn.at} refused it (repeated wrong passwords lock an account)`)
    return turn.kind === 'try' ? secret.reveal() : undefined
  }
  if (passwordSource !== undefined)
    methods.push({
      name: 'password',
      needs: 'password',
      method: async () => {
        const passwordText = await passwordToTry()
        return passwordText === undefined ? undefined : { type: 'password', username, password: passwordText }
      },
    })
  methods.push({
    name: passwordSource === undefined ? 'keyboard-interactive' : 'keyboard-interactive with the password',
    needs: 'keyboard-interactive',
    // Without a password, use this method only for the second factor: otherwise each host would ask the user a question
    mayBeTried: () => passwordSource !== undefined || progress.needsSecondFactor,
    method: async () => {
      const passwordText = progress.isPasswordAccepted ? undefined : await passwordToTry()
      if (passwordText === undefined && !progress.needsSecondFactor) return undefined
      const { name, askPerson, past } = means
      const onPersonWanted = (): void => past.wantedPerson()
      // Note now that this login needs a person: the second factor may be a push message to a phone, without a prompt.
      if (passwordText === undefined) onPersonWanted()
      const answering = { name, askPerson, onPersonWanted, giveUp: progress.giveUp }
      return { type: 'keyboard-interactive', username, prompt: answerPrompts(answering, passwordText, tried) }
    },
  })
  return methods
}
