import { DeployError, exitCode } from '../base/errors.ts'

/** The first Ctrl-C stops the run cleanly, the second one immediately. */
export function onInterrupt(interruption: AbortController): () => void {
  const onSignal = (signal: NodeJS.Signals): void => {
    if (interruption.signal.aborted) process.exit(exitCode.interrupted)
    const next = 'run the same command again to resume'
    interruption.abort(new DeployError({ message: `interrupted (${signal})`, next, exitCode: exitCode.interrupted }))
  }
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  for (const signal of signals) process.on(signal, onSignal)
  return () => {
    for (const signal of signals) process.off(signal, onSignal)
  }
}
