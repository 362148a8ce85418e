// Needs Linux: it reads sessions with `ps`.
import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { describe, expect, it, onTestFinished } from 'vitest'

import { throughCommand } from '#host/ssh-config/proxy-command.ts'
import type { SshdConnection } from '#host/ssh-config/reach.ts'
import { isInstalled } from '../../../installed.ts'
import { sshTarget } from '../../../unit/host/target.ts'

/** Prints the first line of an sshd, then runs for a long time even if stdin is closed. Writes its process ID and that of its child to a file. */
function stubborn(notes: string): string {
  return `sh -c 'sleep 60 & echo $$ $! >${notes}; echo SSH-2.0-test; wait'`
}

function begin(command: string, signal = new AbortController().signal): Promise<SshdConnection> {
  return throughCommand('node1', sshTarget(), command, signal)
}

function notesFile(): string {
  return join(mkdtempSync(join(tmpdir(), 'proxy-')), 'pids')
}

function processesIn(notes: string): [string, string] {
  const [itself = '', started = ''] = readFileSync(notes, 'utf8').trim().split(' ')
  return [itself, started]
}

function isAlive(pid: string): boolean {
  return /^[^Z]/.test(ps('-o', 'stat=', '-p', pid))
}

/** The states of all processes in a session. */
function statesIn(session: string): string[] {
  return ps('-o', 'stat=', '-s', session).split('\n')
}

function sessionOf(pid: string | number): string {
  return ps('-o', 'sid=', '-p', `${pid}`)
}

function ps(...words: string[]): string {
  return spawnSync('ps', words, { encoding: 'utf8' }).stdout.trim()
}

describe.skipIf(!isInstalled('ps'))('a ProxyCommand', () => {
  it('runs in its own session, so that Ctrl-C does not end it', async () => {
    const notes = notesFile()
    const { socket } = await begin(stubborn(notes))
    onTestFinished(() => void socket.destroy())
    expect(sessionOf(processesIn(notes)[0])).toMatch(/^\d+$/)
    expect(sessionOf(processesIn(notes)[0])).not.toBe(sessionOf(process.pid))
  })

  it('ends with the connection, including its child processes', async () => {
    const notes = notesFile()
    const { socket } = await begin(stubborn(notes))
    expect(processesIn(notes).map(isAlive)).toEqual([true, true])
    socket.destroy()
    await expect.poll(() => processesIn(notes).map(isAlive)).toEqual([false, false])
  })

  it.each(['no-such-program', 'exit 126'])('is reported if it cannot be run: %s', async (command) => {
    for (let times = 0; times < 5; times++)
      await expect(begin(command)).rejects.toMatchObject({
        message: expect.stringContaining('cannot be run'),
        answered: expect.stringMatching(/exit code 12[67]/),
      })
  })

  it('ends after an abort during the connection', async () => {
    const notes = notesFile()
    const interruption = new AbortController()
    const connecting = begin(stubborn(notes).replace('echo SSH-2.0-test;', ''), interruption.signal)
    connecting.catch(() => {})
    await expect.poll(() => spawnSync('test', ['-s', notes]).status).toBe(0)
    interruption.abort(new Error('enough'))
    await expect(connecting).rejects.toThrow('enough')
    await expect.poll(() => processesIn(notes).map(isAlive)).toEqual([false, false])
  })

  it('ends if this process is killed', async () => {
    const notes = notesFile()
    const source = new URL('../../../../src/host/ssh-config/proxy-command.ts', import.meta.url).href
    const program = `
      const { throughCommand } = await import(${JSON.stringify(source)})
      const target = ${JSON.stringify(sshTarget())}
      await throughCommand('node1', target, ${JSON.stringify(stubborn(notes))}, new AbortController().signal)
      console.log('through')`
    const us = spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: ['ignore', 'pipe', 'inherit'] })
    onTestFinished(() => void us.kill('SIGKILL'))
    await new Promise((resolve) => us.stdout.once('data', resolve))
    expect(processesIn(notes).map(isAlive)).toEqual([true, true])
    us.kill('SIGKILL')
    await expect.poll(() => processesIn(notes).map(isAlive)).toEqual([false, false])
  })

  it('leaves no watching process if it ends by itself', async () => {
    const notes = notesFile()
    const { socket } = await begin(`sh -c 'echo $$ >${notes}; echo SSH-2.0-test'`)
    const [session] = processesIn(notes)
    socket.resume()
    await expect.poll(() => statesIn(session).filter((state) => /^[^Z]/.test(state))).toEqual([])
  })
})
