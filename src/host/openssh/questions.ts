import type { Deadline } from '../shell/deadline.ts'
import type { LoginOptions } from '../ssh2/client.ts'
import type { AnswerQuestion } from './askpass.ts'

/** Answers the questions that the `ssh` program asks during one login, and records the results. */
export interface Questions {
  answer: AnswerQuestion
  /** The unknown host key that was not trusted, if any. */
  unknownKey(): UnknownKey | undefined
  /** The questions that could not be answered without a terminal. */
  unanswered(): readonly string[]
  /** Whether the user was asked for an answer. */
  wasAnswered(): boolean
}

export interface UnknownKey {
  /** The host's name in known_hosts. */
  at: string
  type: string
  fingerprint: string
}

/**
 * Passes host keys to `confirmHostKey`, and all other questions (passphrases, PINs, passwords, codes) unchanged to the
 * user. Never answers with secrets from the inventory: the text of some questions comes from the host, which could ask
 * for any secret.
 */
export function questions(
  name: string,
  { confirmHostKey, askPerson }: Pick<LoginOptions, 'confirmHostKey' | 'askPerson'>,
  { whileAsking }: Pick<Deadline, 'whileAsking'>,
): Questions {
  const unanswered: string[] = []
  let unknownKey: UnknownKey | undefined
  let wasAnswered = false
  return {
    unknownKey: () => unknownKey,
    unanswered: () => unanswered,
    wasAnswered: () => wasAnswered,
    async answer({ kind, text, over }) {
      // A notice, such as the request to touch a security key, needs no answer. `whileAsking` pauses the login's
      // deadline, here until ssh has stopped waiting (`over`).
      if (kind === 'notice') {
        await whileAsking(() => over)
        return undefined
      }
      const key = shownKey(text)
      if (key !== undefined) {
        const isTrusted =
          confirmHostKey !== undefined && (await whileAsking(() => confirmHostKey(key.at, key.fingerprint, key.type)))
        if (!isTrusted) unknownKey = key
        return isTrusted ? 'yes' : 'no'
      }
      const question = text.trim().replace(/:$/, '')
      if (askPerson === undefined) {
        unanswered.push(question)
        return undefined
      }
      wasAnswered = true
      return (await whileAsking(() => askPerson(`${name}: ${question}`))).reveal()
    },
  }
}

/** Reads the key from ssh's question whether to trust an unknown host. */
function shownKey(text: string): UnknownKey | undefined {
  const [, at] = /^The authenticity of host '([^' ]+)/.exec(text) ?? []
  const [, type, fingerprint] = /^(\S+) key fingerprint is (\S+?)\.?$/m.exec(text) ?? []
  return at === undefined || type === undefined || fingerprint === undefined ? undefined : { at, type, fingerprint }
}
