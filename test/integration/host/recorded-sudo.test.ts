import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'

import type { FilePut } from '#host/host.ts'
import { hostOutput, labReset, onHost, type HostName } from '../../lab/lab.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'
import { logIn, runOptions, target } from './lab-hosts.ts'

const users = ['deploy', 'ops'] as const
type User = (typeof users)[number]

beforeAll(async () => {
  await labReset(['node2'])
})

async function recordSudo(host: HostName, defaults: string): Promise<void> {
  await hostOutput(host, `rm -rf /var/log/sudo-io; echo 'Defaults log_input, log_output${defaults}' >/etc/sudoers.d/zz`)
  onTestFinished(async () => void (await onHost(host, 'rm -rf /etc/sudoers.d/zz /var/log/sudo-io')))
}

/** Returns those of the lines that occur anywhere in sudo's recordings. */
function recorded(host: HostName, lines: readonly string[]): Promise<string> {
  const all = 'find /var/log/sudo-io -type f -exec zcat -f {} +'
  return hostOutput(host, `cat >/run/sought; ${all} | grep -aoF -f /run/sought | sort -u`, lines.join('\n'))
}

/** Returns one line of each private key on the controller. */
function privateKeys({ pki }: Site): string[] {
  const files = readdirSync(pki, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.key'))
  return files.map((name) => readFileSync(join(pki, name), 'utf8').split('\n')[1] ?? '')
}

it.each(cases<User>(['ops'], ['deploy']))('sudo of %s records neither private keys nor the database', async (user) => {
  await labReset(['node1'])
  await recordSudo('node1', '')
  const site = await newSite({ nodes: ['node1'], user })
  onTestFinished(() => site.remove())
  const snapshot = join(site.folder, 'backup.db')
  await expectDone(site.run('up'))
  await hostOutput('node1', 'etcdctl put name-of-secret value-of-secret')
  const keys = privateKeys(site)
  await expectDone(site.run('rotate-certs'))
  keys.push(...privateKeys(site))
  await expectDone(site.run(['snapshot save', snapshot]))
  await expectDone(site.run(['down', '--yes']))
  await expectDone(site.run(['snapshot restore', snapshot]))
  expect(await hostOutput('node1', 'etcdctl get name-of-secret --print-value-only')).toBe('value-of-secret\n')

  expect(new Set(keys).size).toBeGreaterThan(5)
  const secrets = ['PRIVATE KEY', 'name-of-secret', 'value-of-secret', ...keys]
  // The scripts must be in the recording, so that the host can be audited.
  expect(await recorded('node1', ['install_files', ...secrets])).toBe('install_files\n')
})

function secretFile(size: number): FilePut {
  const bytes = Buffer.alloc(size, 'do not record this\n')
  const sha256 = createHash('sha256').update(bytes).digest('hex')
  return {
    path: '/run/secret-file',
    content: { kind: 'bytes', bytes, sha256 },
    mode: 0o600,
    owner: 'root',
    group: 'root',
  }
}

/** Lists leftover processes and pipes of the user. */
function leftOf(user: string): Promise<string> {
  return hostOutput(
    'node2',
    `ps -o stat=,args= -u ${user} | grep -v 'sshd:' || :; find /dev/shm /tmp -name '.etcd-deploy*'`,
  )
}

if (!isReleaseRun)
  describe.each(users)('content beside the sudo of %s', (user) => {
    it.each([
      ['ssh2', ''],
      ['ssh2', ', use_pty'],
      ['openssh', ', use_pty'],
    ] as const)(
      'arrives complete and can be read back, with transport %s and log_input, log_output%s',
      async (transport, defaults) => {
        await recordSudo('node2', defaults)
        const host = await logIn(target('node2', user, { transport }), onTestFinished)
        const file = secretFile(3_000_000)
        const installed = await host.run(
          [{ text: 'install_files; sha256sum </run/secret-file', files: [file] }],
          runOptions(),
        )
        expect(installed.blocks).toEqual([{ code: 0, stdout: `${file.content.sha256}  -\n` }])
        const hash = createHash('sha256')
        const stdoutTo = (chunk: Uint8Array): void => void hash.update(chunk)
        await host.run([{ text: 'cat /run/secret-file; rm /run/secret-file' }], runOptions({ stdoutTo }))
        expect(hash.digest('hex')).toBe(file.content.sha256)
        expect(await recorded('node2', ['do not record this', 'install_files'])).toBe('install_files\n')
        await expect.poll(() => leftOf(user), { timeout: 5000 }).toBe('')
      },
    )

    it.each(['ssh2', 'openssh'] as const)('loses no output while sshd pauses, with %s', async (transport) => {
      await recordSudo('node2', '')
      const host = await logIn(target('node2', user, { transport }), onTestFinished)
      // Each line is a write of its own, so that few fill the socket of sshd.
      const text = `paused=$(pgrep -u ${user} -x sshd); kill -s STOP $paused
        (sleep 1; kill -s CONT $paused) >/dev/null 2>&1 &
        for line in $(seq 1000); do /bin/echo $line; done; seq 15000`
      const lines = 16_000
      const { blocks } = await host.run([{ text }], runOptions())
      expect(blocks[0]?.stdout.match(/\n/g)).toHaveLength(lines)

      let streamed = ''
      const onOutput = (_: string, bytes: Uint8Array): undefined => void (streamed += Buffer.from(bytes).toString())
      expect(await host.stream(['sh', '-c', text], { ...runOptions(), onOutput })).toEqual({ kind: 'exit', code: 0 })
      expect(streamed.match(/\n/g)).toHaveLength(lines)
      await expect.poll(() => leftOf(user), { timeout: 5000 }).toBe('')
    })

    it.each(['', ', use_pty'])(
      'leaves nothing when the next controller ends its script (log_input%s)',
      async (defaults) => {
        await recordSudo('node2', defaults)
        const host = await logIn(target('node2', user), onTestFinished)
        const next = await logIn(target('node2'), onTestFinished)
        const dir = `/run/etcd-deploy-recorded-${user}`
        const fence = { dir, token: 'ana', holder: 'ana@test, up' }
        expect((await host.lock(fence, [], runOptions())).kind).toBe('locked')
        const begun = Promise.withResolvers<void>()
        const running = host.run(
          [{ text: 'install_files; echo installed; sleep 60', files: [secretFile(100)] }],
          runOptions({ fence, timeoutMs: 60_000, onLine: () => begun.resolve() }),
        )
        running.catch(() => {})
        await begun.promise
        await hostOutput('node2', `kill -9 "$(sed -n 2p ${dir}/holder)"`)
        const taken = await next.lock({ ...fence, token: 'ben' }, [], runOptions())
        expect(taken.kind).toBe('locked')
        await expect(running).rejects.toThrow(/did not finish/)
        await expect.poll(() => leftOf(user), { timeout: 5000 }).toBe('')
        if (taken.kind === 'locked') await taken.release()
      },
    )
  })
