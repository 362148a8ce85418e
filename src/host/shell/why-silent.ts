import { DeployError } from '#base/errors.ts'
import { plainWord } from '#base/plain-word.ts'
import { shellFile } from '#base/shell-file.ts'
import { runBlocks } from './run.ts'
import type { RootShell } from './shell.ts'

/**
 * Asks a host why its probe has timed out, and returns the error with that cause if it finds one. systemctl waits longer
 * for systemd than a probe may take, so its own error never arrives.
 */
export async function explainedTimeout(
  shell: RootShell,
  timeout: DeployError,
  signal: AbortSignal,
): Promise<DeployError> {
  const options = { what: 'find the cause of an error', signal, timeoutMs: 8000 }
  const result = await runBlocks(shell, [{ text: script }], options).catch(() => undefined)
  const lines = result?.blocks[0]?.stdout.split('\n') ?? []
  const facts = { host: timeout.host, tried: timeout.tried, cause: timeout }
  if (lines.includes('systemd'))
    return new DeployError({
      ...facts,
      code: 'systemd-silent',
      message: 'systemd does not answer: systemctl hangs',
      next: 'see whether the host is overloaded, and the errors in its dmesg; if it stays so, reboot the host while the other members are healthy',
    })
  const waiting = new Set(lines.flatMap((line) => (line.startsWith('disk ') ? plainWord(line.slice(5)) : [])))
  if (waiting.size === 0) return timeout
  const message = `${timeout.message}; these programs wait for a disk: ${[...waiting].slice(0, 10).join(', ')}`
  return new DeployError({ ...facts, code: timeout.code, message, next: timeout.next })
}

const script = shellFile(import.meta.url, './why-silent.sh')
