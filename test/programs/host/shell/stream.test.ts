import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'

import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'

import type { StreamEnd, StreamOptions } from '#host/host.ts'
import type { Ending } from '#host/shell/process.ts'
import type { CommandReport, RootShell } from '#host/shell/shell.ts'
import { streamCommand } from '#host/shell/stream.ts'
import { stopClock, until } from '../../../clock.ts'
import { interpreters, localShell } from '../../../unit/host/local-shell.ts'

interface Streamed {
  end: StreamEnd
  stdout: Buffer
  stderr: Buffer
}

async function runCommand(shell: RootShell, words: string[], more: Partial<StreamOptions> = {}): Promise<Streamed> {
  const chunks = { stdout: [] as Uint8Array[], stderr: [] as Uint8Array[] }
  const end = await streamCommand(shell, words, {
    what: 'test',
    signal: new AbortController().signal,
    timeoutMs: 100_000,
    onOutput: (stream, bytes) => void chunks[stream].push(bytes),
    ...more,
  })
  return { end, stdout: Buffer.concat(chunks.stdout), stderr: Buffer.concat(chunks.stderr) }
}

const exit = (code: number): StreamEnd => ({ kind: 'exit', code })

function isAlive(pid: string): boolean {
  try {
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'))
  } catch {
    return false
  }
}

describe.each(interpreters)('a command under %s', (interpreter) => {
  const shell = localShell({ interpreter })

  it('receives exactly these words, with any characters', async () => {
    const word = fc.string({ unit: 'grapheme' }).filter((value) => !value.includes('\0'))
    await fc.assert(
      fc.property(fc.array(word, { maxLength: 4 }), async (words) => {
        const { end, stdout } = await runCommand(shell, ['printf', '%s|', ...words])
        expect(end).toEqual(exit(0))
        expect(stdout.toString()).toBe(words.length === 0 ? '|' : words.map((each) => `${each}|`).join(''))
      }),
      { numRuns: 20 },
    )
  })

  it('does not run commands that a word contains', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'words-'))
    const file = join(folder, 'made')
    await runCommand(shell, [
      'echo',
      `$(touch ${file})`,
      `'; touch ${file}; '`,
      `\`touch ${file}\``,
      `\n touch ${file}\n`,
    ])
    expect(existsSync(file)).toBe(false)
  })

  it.each<[string, string[], number]>([
    ['its exit code', ['sh', '-c', 'exit 42'], 42],
    ['a missing program', ['no-such-program'], 127],
    ['the signal that killed it', ['sh', '-c', 'kill -9 $$'], 137],
  ])('reports %s', async (_, words, code) => {
    expect((await runCommand(shell, words)).end).toEqual(exit(code))
  })

  it.each([
    [['eval', 'echo no; exit 3']],
    [['exit', '3']],
    [['.', '/etc/profile']],
    [['set', '-x']],
    [['exec', 'echo', 'no']],
    [['-a', 'no', 'echo', 'no']],
    [['-c', 'echo', 'no']],
    [['--', 'echo', 'no']],
    [['A=1', 'echo', 'no']],
    [['']],
  ])('is not found if it is %j', async (words) => {
    const { end, stdout, stderr } = await runCommand(shell, words)
    expect(stdout.toString()).toBe('')
    expect(stderr.toString()).toMatch(/not found|denied/i)
    expect([126, 127]).toContain(end.kind === 'exit' ? end.code : end.kind)
  })

  it.each([
    [['echo', '-n', 'yes'], 'yes'],
    [['printf', '%s', '$yes'], '$yes'],
  ])('is the program, even if the shell has a builtin with the same name: %j', async (words, stdout) => {
    expect((await runCommand(shell, words)).stdout.toString()).toBe(stdout)
  })

  it('has separate and unchanged output streams, without the output of the login shell', async () => {
    const chatty = localShell({ interpreter, profile: 'echo "Welcome!"; echo note >&2' })
    const { stdout, stderr } = await runCommand(chatty, ['sh', '-c', `printf 'a\\000\\377'; printf 'b\\n\\n' >&2`])
    expect([...stdout]).toEqual([0x61, 0, 0xff])
    expect(stderr.toString()).toBe('b\n\n')
  })

  it('has an empty stdin and does not ignore SIGINT', async () => {
    const { stdout } = await runCommand(shell, ['sh', '-c', 'cat; trap "echo caught; exit" INT; kill -INT $$'])
    expect(stdout.toString()).toBe('caught\n')
  })

  it('ends without waiting for its background processes, which continue', async () => {
    const { end, stdout } = await runCommand(shell, ['sh', '-c', 'sleep 600 & echo $!'])
    expect(end).toEqual(exit(0))
    const pid = stdout.toString().trim()
    await sleep(300)
    expect(isAlive(pid)).toBe(true)
    process.kill(Number(pid))
  })

  it('is killed with its child processes after an interruption, even if it ignores SIGTERM', async () => {
    const interruption = new AbortController()
    let pids = ''
    const stubborn = 'trap "" TERM; sleep 60 & echo $$ $!; while :; do sleep 1; done'
    const running = runCommand(shell, ['sh', '-c', stubborn], {
      signal: interruption.signal,
      onOutput: (_, bytes) => void (pids += Buffer.from(bytes).toString()),
    })
    await until(() => pids.includes('\n'))
    interruption.abort(new Error('Ctrl-C'))
    expect((await running).end).toEqual({ kind: 'interrupted', ended: true })
    const [shellPid = '', sleepPid = ''] = pids.trim().split(' ')
    await until(() => !isAlive(shellPid) && !isAlive(sleepPid))
  })

  it('ends with its connection', async () => {
    const cut = Promise.withResolvers<Ending>()
    const within: RootShell = {
      ...shell,
      async launch(...given) {
        const launched = await shell.launch(...given)
        void cut.promise.then(() => launched.close())
        return { ...launched, ended: cut.promise }
      },
    }
    let pid = ''
    const running = runCommand(within, ['sh', '-c', 'echo $$; exec sleep 60'], {
      onOutput: (_, bytes) => void (pid += Buffer.from(bytes).toString()),
    })
    running.catch(() => {})
    await until(() => pid.includes('\n'))
    cut.resolve({ kind: 'lost', error: new Error('cut') })
    await expect(running).rejects.toMatchObject({ host: 'here', message: expect.stringContaining('was lost') })
    await until(() => !isAlive(pid.trim()))
  })
})

const shell = localShell()

it('reads no more output from the host while the receiver is busy', async () => {
  let taken = 0
  let inHand = 0
  const { end } = await runCommand(shell, ['head', '-c', '30000000', '/dev/zero'], {
    onOutput: async (_, bytes) => {
      inHand += bytes.length
      expect(inHand).toBeLessThan(1_000_000)
      if (taken === 0) await sleep(300)
      taken += bytes.length
      inHand -= bytes.length
    },
  })
  expect(end).toEqual(exit(0))
  expect(taken).toBe(30_000_000)
})

it('an interruption does not wait for a receiver that has stopped reading', async () => {
  const interruption = new AbortController()
  const { end } = await runCommand(shell, ['yes'], {
    signal: interruption.signal,
    onOutput: () => new Promise(() => void setTimeout(() => interruption.abort(new Error('Ctrl-C')), 300)),
  })
  expect(end).toEqual({ kind: 'interrupted', ended: true })
})

it('the deadline only applies until the command has started', async () => {
  const slow = localShell({ profile: 'sleep 30' })
  await expect(runCommand(slow, ['true'], { timeoutMs: 200 })).rejects.toMatchObject({ host: 'here', tried: 'test' })
  stopClock()
  // The output may arrive together with the mark of the start, and no real timer fires between the two.
  const onOutput = (): undefined => void setImmediate(() => vi.isFakeTimers() && vi.advanceTimersByTime(1000))
  expect((await runCommand(shell, ['sh', '-c', 'echo; sleep 0.2'], { timeoutMs: 500, onOutput })).end).toEqual(exit(0))
})

it('the command counts as started after the mark on stdout, because stdout can delay stderr by filling their common window', async () => {
  stopClock()
  const held: RootShell = {
    ...shell,
    async launch(...given) {
      const launched = await shell.launch(...given)
      const [window, stderr] = [new PassThrough(), new PassThrough()]
      launched.stderr.pipe(window)
      launched.stdout.on('data', (chunk: Buffer) => {
        if (!chunk.includes('out\n')) return
        setImmediate(() => {
          vi.advanceTimersByTime(1000)
          window.pipe(stderr)
        })
      })
      return { ...launched, stderr }
    },
  }
  const { end, stderr } = await runCommand(held, ['sh', '-c', 'echo out; echo err >&2'], { timeoutMs: 500 })
  expect([end, stderr.toString()]).toEqual([exit(0), 'err\n'])
})

it('reports that the login started no shell, or that the shell was killed', async () => {
  const nologin = localShell({ profile: 'echo This account is currently not available.; exit 1' })
  await expect(runCommand(nologin, ['true'])).rejects.toMatchObject({
    answered: 'This account is currently not available.',
  })
  await expect(runCommand(shell, ['sh', '-c', 'kill -9 $(cut -d " " -f 4 /proc/$PPID/stat)'])).rejects.toMatchObject({
    host: 'here',
  })
})

it('reports the purpose and the result of the command', async () => {
  const reports: CommandReport[] = []
  await runCommand({ ...shell, onCommand: (report) => reports.push(report) }, ['false'])
  expect(reports).toMatchObject([{ host: 'here', what: 'test', code: 1 }])
})

it('leaves no timer that would delay the end of the program', async () => {
  const local = localShell()
  // As with sshd, the exit is known before the streams end.
  const early: RootShell = {
    ...local,
    async launch(...given) {
      const process = await local.launch(...given)
      const ended = once(process.stdout, 'data').then((): Ending => ({ kind: 'exit', code: 0 }))
      return { ...process, ended }
    },
  }
  const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length
  // The test runner has short timers of its own.
  await sleep(300)
  const before = timers()
  await runCommand(early, ['echo', 'hello'])
  await sleep(300)
  expect(timers()).toBeLessThanOrEqual(before)
})
