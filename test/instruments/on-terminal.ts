import { spawn } from 'node:child_process'
import { once } from 'node:events'

export interface Terminal {
  /** The text that a user sees, without the live view that the program has erased. */
  screen(): string
  /** The exit code. */
  ended: Promise<number>
  /** Types a line, for an answer that must wait for something else. */
  type(line: string): void
  kill(): void
}

interface Options {
  cwd: string
  env: Record<string, string | undefined>
  /** Typed at the questions, in this order. Further questions stay open. */
  answers?: readonly string[] | undefined
}

/** Runs a line of the shell on a terminal that is too wide for any wrapping. */
export function onTerminal(line: string, { cwd, env, answers = [] }: Options): Terminal {
  const terminal = { TERM: 'xterm', LANG: 'C.UTF-8', LC_ALL: 'C.UTF-8', SHELL: '/bin/sh', CI: undefined, NO_COLOR: '1' }
  const child = spawn('script', ['-qec', `stty cols 600 rows 200; ${line}`, '/dev/null'], {
    cwd,
    env: { ...process.env, ...env, ...terminal },
    timeout: 180_000,
    killSignal: 'SIGKILL',
  })
  let output = ''
  let answered = 0
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text
    const asked =
      screenOf(output).match(/\[y\/N\]|^Type \S+ to continue:|^(?:new|previous) passphrase\b.*:/gm)?.length ?? 0
    if (asked > answered && answered < answers.length) child.stdin.write(`${answers[answered++]}\n`)
  })
  return {
    screen: () => screenOf(output),
    ended: once(child, 'close').then(([code]) => Number(code ?? 128)),
    type: (line) => void child.stdin.write(`${line}\n`),
    kill: () => void child.kill('SIGKILL'),
  }
}

/** Knows the control sequences with which the live view and readline move the cursor and erase. */
function screenOf(output: string): string {
  const lines = ['']
  let row = 0
  let column = 0
  // oxlint-disable-next-line no-control-regex
  for (const [text, digits, command] of output.matchAll(/\u001b\[\??([\d;]*)([A-Za-z])|[\r\n]|[^\u001b\r\n]+/g)) {
    const count = Number(digits) || 1
    const line = lines[row] ?? ''
    if (text === '\n') lines[++row] ??= ''
    else if (text === '\r') column = 0
    else if (command === 'A') row = Math.max(0, row - count)
    else if (command === 'B') lines[(row += count)] ??= ''
    else if (command === 'G') column = count - 1
    else if (command === 'K') lines[row] = digits === '2' ? '' : line.slice(0, column)
    else if (command === 'J') lines.splice(row, Infinity, line.slice(0, column))
    else if (command === undefined) {
      lines[row] = line.padEnd(column).slice(0, column) + text + line.slice(column + text.length)
      column += text.length
    }
  }
  return lines.map((line) => line.trimEnd()).join('\n')
}
