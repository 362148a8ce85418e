import { exitCode, usageError, DeployError } from '#base/errors.ts'
import { ownVersion } from '#base/own-version.ts'

export async function main(args: readonly string[]): Promise<number> {
  // Answered before any other module is loaded, because scripts and shell prompts call it often.
  if (args.length === 1 && ['--version', '-V', 'version'].includes(args[0] ?? '')) {
    process.stdout.write(`${ownVersion()}\n`)
    return exitCode.done
  }
  // If a reader closes the pipe (`| head`), a run that changes hosts must continue.
  process.stdout.on('error', reportUnlessClosed)
  process.stderr.on('error', () => {})
  // A serial console reports a size of 0, as does `script` or `ssh -tt` in a job.
  for (const terminal of [process.stdout, process.stderr]) {
    if (terminal.columns === 0) terminal.columns = 80
    if (terminal.rows === 0) terminal.rows = 24
  }
  const [{ program }, { readCommandLine }, { setTypedCommand }] = await Promise.all([
    import('./program.ts'),
    import('./command-line.ts'),
    import('#base/suggest.ts'),
  ])
  // `help member add` means `member add --help`.
  if (args[0] === 'help' && args.length > 2) return main([...args.slice(1), '--help'])
  let code: number = exitCode.done
  const root = program(ownVersion(), (answer) => (code = answer))
  const line = readCommandLine(root, args)
  if ('error' in line) {
    process.stderr.write(line.error)
    // This adds the JSON form of the error if `--json` is set.
    return reportUsageError(args, line.error)
  }
  if (line.warning !== undefined) process.stderr.write(line.warning)
  setTypedCommand(line.args)
  try {
    await root.parseAsync(line.args, { from: 'user' })
  } catch (error) {
    if (!(error instanceof DeployError)) return usageCode(args, error)
    // Print the error as text on stderr.
    await (await import('#session/print-error.ts')).wordFailure(error)
    return error.exitCode
  }
  return code
}

/** Returns the exit code for an error of commander, which has already printed the message. */
async function usageCode(args: readonly string[], error: unknown): Promise<number> {
  const { code, exitCode: status, message = '' } = error as { code?: string; exitCode?: number; message?: string }
  if (code === undefined || !code.startsWith('commander.')) throw error
  return status === 0 ? exitCode.done : reportUsageError(args, message)
}

/** The message is on stderr already. With `--json`, this also prints it as JSON. */
async function reportUsageError(args: readonly string[], printed: string): Promise<number> {
  if (args.includes('--json')) {
    const [message = ''] = printed.replace(/^error: /, '').split('\n')
    const { answerFailure } = await import('#session/print-error.ts')
    answerFailure(usageError(message))
  }
  return exitCode.usage
}

/** Reports a write error of stdout, such as a full disk. A run that changes hosts continues. */
function reportUnlessClosed({ code, message }: NodeJS.ErrnoException): void {
  if (code === 'EPIPE') return
  process.stderr.write(`cannot write to stdout: ${message}\n`)
  process.on('exit', () => (process.exitCode ||= exitCode.failed))
}
