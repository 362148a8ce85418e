import { DeployError, exitCode } from '#base/errors.ts'
import type { RevealSecret } from '#inventory/model.ts'
import { createAsk, type Asking, type AskPerson } from '#ui/ask.ts'
import { flagOf, type ChangeOptions } from './options.ts'
import { secretReader } from './secrets.ts'

/** All that the user can do while a command runs: answer questions, give secrets, and interrupt it. */
export interface Dialog {
  ask: AskPerson
  reveal: RevealSecret
  signal: AbortSignal
  interrupt(reason: DeployError): void
  /** From then on, Ctrl-C ends the process at once. */
  stopListening(): void
}

type DialogOptions = Partial<Pick<Asking, 'aside' | 'isUnattended'>>

/**
 * Sets up the questions and the signal handling of a command. The first Ctrl-C stops the run cleanly, the second one
 * immediately.
 */
export function openDialog(options: ChangeOptions, dialogOptions: DialogOptions = {}): Dialog {
  const { aside = <T>(question: () => Promise<T>) => question(), isUnattended } = dialogOptions
  const interruption = new AbortController()
  const { signal } = interruption
  const interrupt = (reason: DeployError): void => interruption.abort(reason)
  const onSignal = (name: NodeJS.Signals): void => {
    if (signal.aborted) process.exit(exitCode.interrupted)
    const next = 'run the same command again to resume'
    interrupt(new DeployError({ message: `interrupted (${name})`, next, exitCode: exitCode.interrupted }))
  }
  for (const name of signals) process.on(name, onSignal)
  const stopListening = (): void => {
    for (const name of signals) process.off(name, onSignal)
  }
  const ask = createAsk({ given: answeringFlags(options), signal, aside, isUnattended })
  return { ask, reveal: secretReader(ask), signal, interrupt, stopListening }
}

/** Runs `work` with a dialog, and removes the signal handlers afterwards, even if `work` fails. */
export async function withDialog<T>(options: ChangeOptions, work: (dialog: Dialog) => Promise<T>): Promise<T> {
  const dialog = openDialog(options)
  try {
    return await work(dialog)
  } finally {
    dialog.stopListening()
  }
}

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Returns the flags that answer questions in advance. */
export function answeringFlags(options: ChangeOptions): Set<string> {
  const enabled = Object.entries(options).filter(([, value]) => value === true)
  return new Set(enabled.map(([key]) => flagOf(key)))
}
