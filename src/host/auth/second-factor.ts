import type { KeyboardInteractiveAuthMethod } from 'ssh2'

import type { Secret } from '#base/secret.ts'

export interface SecondFactorContext {
  name: string
  askPerson: ((question: string) => Promise<Secret>) | undefined
  /** Called when the host asks for a second factor. */
  onPersonWanted(): void
  /** Ends the connection if a prompt cannot be answered, as the server would count an empty answer as a wrong one. */
  giveUp(): void
}

/**
 * Answers the prompts of keyboard-interactive: the first password prompt with the password, all others by asking the
 * user for the second factor. Adds the prompts that could not be answered to `tried`.
 */
export function answerPrompts(
  { name, askPerson, onPersonWanted, giveUp }: SecondFactorContext,
  password: string | undefined,
  tried: string[],
): KeyboardInteractiveAuthMethod['prompt'] {
  let unusedPassword = password
  const answer = async (prompt: string, isShown: boolean, instructions: string): Promise<string> => {
    if (unusedPassword !== undefined && !isShown && !secondFactor.test(prompt)) {
      const reply = unusedPassword
      unusedPassword = undefined
      return reply
    }
    onPersonWanted()
    try {
      if (askPerson !== undefined) return (await askPerson(question(name, instructions, prompt))).reveal()
    } catch {
      // The user interrupted the question, which is reported elsewhere
    }
    tried.push(`the server asked "${prompt.trim().slice(0, 80)}", but there is no terminal to answer on`)
    throw new Error('not answered')
  }
  return (_title, instructions, _language, prompts, finish) => {
    const answers = async (): Promise<string[]> => {
      const reply: string[] = []
      for (const { prompt, echo } of prompts) reply.push(await answer(prompt, echo === true, instructions))
      return reply
    }
    answers().then(finish, giveUp)
  }
}

/** Matches the prompts of TOTP, Duo, RSA, FreeIPA and privacyIDEA modules. Any other prompt gets the password. */
const secondFactor = /code|otp|token|one.?time|second factor|2fa|mfa|passcode|\bpin\b|duo/i

function question(name: string, instructions: string, prompt: string): string {
  return [name, instructions.trim(), prompt.trim().replace(/:$/, '')].filter((part) => part !== '').join(': ')
}
