import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'

import { describe, expect, it } from 'vitest'

import { Secret } from '#base/secret.ts'
import { connect } from '#host/connect.ts'
import type { FilePut } from '#host/host.ts'
import { runBlocks } from '#host/shell/run.ts'
import { isInstalled } from '../../../../installed.ts'
import { interpreters, localShell, runOptions } from '../../../../unit/host/local-shell.ts'
import { recordingSudo, type RecordingSudo } from '../../../../unit/host/recording-sudo.ts'
import { hostKey, shellServer } from '../../../../unit/host/ssh-server.ts'

function secretFile(text: string): FilePut {
  const bytes = Buffer.from(text)
  const content = { kind: 'bytes' as const, bytes, sha256: createHash('sha256').update(bytes).digest('hex') }
  const group = execFileSync('id', ['-gn']).toString().trim()
  const path = join(mkdtempSync(join(tmpdir(), 'private-')), 'file')
  return { path, content, mode: 0o600, owner: userInfo().username, group }
}

/** Named pipes that child processes of this test have not removed. */
function pipesLeft(): string[] {
  return ['/dev/shm', '/tmp', '/var/tmp'].flatMap((folder) =>
    readdirSync(folder).filter((name) => /^\.etcd-deploy\.\d+\.token$/.test(name)),
  )
}

/** Replaces this program by one that always fails. */
function without(sudo: RecordingSudo, program: string): void {
  writeFileSync(join(sudo.folder, program), '#!/bin/sh\necho "no such thing here" >&2\nexit 1\n')
  chmodSync(join(sudo.folder, program), 0o755)
}

describe.skipIf(process.platform !== 'linux').each(interpreters)(
  'with a sudo that records, under %s,',
  (interpreter) => {
    it('the record contains the script, but no content of files', async () => {
      const sudo = recordingSudo(interpreter)
      const file = secretFile('PRIVATE KEY')
      const script = { text: 'install_files; echo "$1"', args: ['the script'], files: [file] }
      const { blocks } = await runBlocks(localShell({ interpreter, sudo }), [script], runOptions())
      expect(blocks).toEqual([{ code: 0, stdout: 'the script\n' }])
      expect(readFileSync(file.path, 'utf8')).toBe('PRIVATE KEY')
      expect(sudo.recorded().includes('the script')).toBe(true)
      expect(sudo.recorded().includes('PRIVATE KEY')).toBe(false)
    })

    it.each([0, 1, 20_000_000])('the record contains nothing of a private output of %i bytes', async (size) => {
      const sudo = recordingSudo(interpreter)
      const chunks: Uint8Array[] = []
      const script = { text: 'echo database; head -c "$1" /dev/zero; echo log >&2; exit 3', args: [String(size)] }
      const options = runOptions({ stdoutTo: (chunk) => void chunks.push(chunk) })
      const result = await runBlocks(localShell({ interpreter, sudo }), [script], options)
      expect(result).toMatchObject({ blocks: [{ code: 3 }], stderr: 'log\n' })
      expect(Buffer.concat(chunks).length).toBe(9 + size)
      expect(sudo.recorded().includes('database\n')).toBe(false)
      expect(sudo.recorded().length).toBeLessThan(20_000)
    })

    it('nothing private is sent if the SSH user cannot create a named pipe, and the error says so', async () => {
      const sudo = recordingSudo(interpreter)
      without(sudo, 'mkfifo')
      const running = runBlocks(
        localShell({ interpreter, sudo }),
        [{ text: 'install_files', files: [secretFile('PRIVATE KEY')] }],
        runOptions(),
      )
      await expect(running).rejects.toMatchObject({
        message: expect.stringContaining('cannot make a named pipe'),
        answered: expect.stringContaining('no such thing here\nno such thing here'),
      })
      expect(sudo.recorded().includes('PRIVATE KEY')).toBe(false)
      expect(pipesLeft()).toEqual([])
    })

    it('a refusal of sudo is reported immediately', async () => {
      const sudo = recordingSudo(interpreter)
      without(sudo, 'sudo')
      const running = runBlocks(
        localShell({ interpreter, sudo }),
        [{ text: 'install_files', files: [secretFile('PRIVATE KEY')] }],
        runOptions(),
      )
      await expect(running).rejects.toMatchObject({ answered: 'no such thing here' })
    })

    it.skipIf(!isInstalled('ps'))('an interrupted command leaves no pipe and no process', async () => {
      const sudo = recordingSudo(interpreter)
      const abort = new AbortController()
      const file = secretFile('x'.repeat(10_000_000))
      const running = runBlocks(
        localShell({ interpreter, sudo }),
        [{ text: 'install_files', files: [file] }],
        runOptions({ signal: abort.signal, onUpload: () => abort.abort() }),
      )
      await expect(running).rejects.toMatchObject({ exitCode: 130 })
      const processes = (): string => execFileSync('ps', ['-eo', 'args']).toString()
      await expect.poll(() => processes().includes(sudo.folder)).toBe(false)
      expect(pipesLeft()).toEqual([])
    })
  },
)

it('the record does not contain the sudo password', async () => {
  const sudo = recordingSudo()
  const { target } = await shellServer(hostKey(), `${sudo.folder}:${process.env['PATH']}`)
  const connection = await connect(
    { ...target, user: 'ana', sudo: { password: { from: 'env', name: 'SUDO' } } },
    'node1',
    {
      signal: new AbortController().signal,
      timeoutMs: 100_000,
      revealSecret: async () => new Secret('sesame'),
      confirmHostKey: async () => true,
    },
  )
  if (connection.kind === 'unreachable') throw connection.error
  const file = secretFile('PRIVATE KEY')
  const { blocks } = await connection.host.run([{ text: 'install_files', files: [file] }], runOptions())
  connection.host.close()
  expect(blocks).toEqual([{ code: 0, stdout: '' }])
  expect(readFileSync(file.path, 'utf8')).toBe('PRIVATE KEY')
  expect(sudo.recorded().includes('sesame')).toBe(false)
  expect(sudo.recorded().includes('PRIVATE KEY')).toBe(false)
})
