import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

/** Lets a shell parse a command line, and returns each program that it calls, with its arguments. Only replacements of the programs run. */
export function shellCalls(line: string): string[][] {
  const folder = mkdtempSync(join(tmpdir(), 'stand-ins-'))
  const bin = join(folder, 'bin')
  const calls = join(folder, 'calls')
  try {
    for (const program of programsOf(line)) standIn(join(program.includes('/') ? folder : bin, program))
    writeFileSync(calls, '')
    // The manual lets commands write into this directory.
    mkdirSync(join(folder, 'secrets'))
    execFileSync('/bin/sh', ['-euc', `cd() { :; }\n${line}`], { cwd: folder, env: { PATH: bin, CALLS: calls } })
    return readFileSync(calls, 'utf8')
      .split('\0\n\0')
      .filter((call) => call !== '')
      .map((call) => call.split('\0'))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** Returns all words in the place of a program. Built-in commands of the shell are among them, but their replacement never runs. */
function programsOf(line: string): string[] {
  return [...line.matchAll(/(?:^|[|&;(])\s*(?:do )?([\w.][\w./-]*)/g)].map(([, program = '']) => program)
}

/** The replacement writes its line at once, because programs in a pipe write at the same time. */
function standIn(path: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `#!/bin/sh\nprintf '%s\\0' "\${0##*/}" "$@" '\n' >>"$CALLS"\n`, { mode: 0o755 })
}
