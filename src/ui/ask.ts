import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'

import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { Ask } from '#engine/events.ts'
import { wrapMessage } from './fit.ts'
import { cleanLine } from './text.ts'

/**
 * The questions that a command can ask on the terminal. Without a terminal, they throw. `flag` is the command-line
 * option that answers a question in advance, such as `--yes`.
 */
export interface AskPerson extends Ask {
  /** Asks for yes or no. */
  confirm(question: string, flag: string): Promise<boolean>
  /** Asks for a confirmation that the user gives by typing `expected`. */
  typed(question: string, expected: string, flag: string): Promise<boolean>
  /** `instead` explains how to provide the secret without a terminal. */
  secret(label: string, instead: string): Promise<Secret>
  /** Asks for a line of text. `flag` is only named in the error if there is no terminal. */
  text(question: string, flag: string): Promise<string>
}

/** What `createAsk` needs of the running command. */
export interface Asking {
  /** The options on the command line. If the option of a question is among them, the answer is yes. */
  given: ReadonlySet<string>
  signal: AbortSignal
  /** Hides the progress display while `work` asks its question. */
  aside<T>(work: () => Promise<T>): Promise<T>
  /** Called after Ctrl-C at a question. By default sends SIGINT to this process, as Ctrl-C does elsewhere. */
  interrupt?: () => void
  /** Refuses questions even on a terminal. */
  isUnattended?: true | undefined
  input?: NodeJS.ReadStream
  output?: NodeJS.WriteStream
}

export function createAsk(asking: Asking): AskPerson {
  const { input = process.stdin, output = process.stderr } = asking
  const interrupt = asking.interrupt ?? (() => process.kill(process.pid, 'SIGINT'))
  // Parallel SSH logins may each ask something, so questions wait for their turn.
  let previousQuestion: Promise<unknown> = Promise.resolve()

  function read(prompt: string, echo = true): Promise<string> {
    const { signal } = asking
    const turn = previousQuestion.then(() =>
      asking.aside(() => readLine(prompt, { input, output, signal, interrupt, echo })),
    )
    previousQuestion = turn.catch(() => {})
    return turn
  }

  function refuseWithoutTerminal(question: string, next: string): void {
    if (input.isTTY && output.isTTY && asking.isUnattended !== true) return
    throw refusedError({
      code: 'input-needed',
      message: 'input is needed, but there is no terminal',
      tried: `ask: ${question}`,
      next,
    })
  }

  /**
   * Returns what the user has typed, or undefined if `flag` is on the command line, which answers the question with
   * yes.
   */
  async function answer(question: string, flag: string, prompt: string): Promise<string | undefined> {
    if (asking.given.has(flag)) return undefined
    refuseWithoutTerminal(question, `${flag} answers it.`)
    return read(prompt)
  }

  return {
    async confirm(question, flag) {
      const typed = await answer(question, flag, `${printable(`${question} [y/N]`, output)} `)
      return typed === undefined || /^y(es)?$/i.test(typed.trim())
    },
    async typed(question, expected, flag) {
      const typed = await answer(question, flag, `${printable(question, output)}\nType ${expected} to continue: `)
      return typed === undefined || typed.trim() === expected
    },
    async text(question, flag) {
      refuseWithoutTerminal(question, `${flag} answers it.`)
      return read(`${printable(`${question}:`, output)} `)
    },
    async secret(label, instead) {
      refuseWithoutTerminal(label, instead)
      return new Secret(await read(`${cleanLine(label)}: `, false))
    },
  }
}

interface LineSource {
  input: NodeJS.ReadStream
  output: NodeJS.WriteStream
  signal: AbortSignal
  interrupt: () => void
  echo: boolean
}

function readLine(prompt: string, { input, output, signal, interrupt, echo }: LineSource): Promise<string> {
  signal.throwIfAborted()
  const silent = new Writable({ write: (_chunk, _encoding, done) => done() })
  // To hide a secret, readline writes to a null stream. The prompt is then printed directly, bypassing readline.
  const lines = createInterface({ input, output: echo ? output : silent, terminal: true, historySize: 0 })
  return new Promise<string>((resolve, reject) => {
    const end = (settle: () => void) => {
      signal.removeEventListener('abort', onAbort)
      lines.off('close', onInterrupt)
      lines.close()
      settle()
    }
    const onInterrupt = () =>
      end(() => {
        output.write('\n')
        // Ctrl-C ends the whole run, not only the question of one host.
        interrupt()
        reject(new DeployError({ message: 'interrupted at a question', exitCode: exitCode.interrupted }))
      })
    const onAbort = () =>
      end(() => {
        output.write('\n')
        reject(signal.reason as Error)
      })
    signal.addEventListener('abort', onAbort)
    // In raw mode, Ctrl-C is a key and not a signal. Ctrl-D closes the input.
    lines.on('SIGINT', onInterrupt)
    lines.on('close', onInterrupt)
    if (!echo) output.write(prompt)
    lines.question(echo ? prompt : '', (typed) =>
      end(() => {
        if (!echo) output.write('\n')
        resolve(typed)
      }),
    )
  })
}

/** Wraps a question and removes control characters, because it may contain text from a host. */
function printable(question: string, { columns }: NodeJS.WriteStream): string {
  return question
    .split('\n')
    .flatMap((line) => wrapMessage(cleanLine(line), columns - 1))
    .join('\n')
}
