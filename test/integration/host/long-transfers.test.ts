import { createHash, hash, randomBytes } from 'node:crypto'

import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'

import type { FilePut, Host } from '#host/host.ts'
import { coded } from '../../facts.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { logIn, runOptions, target } from './lab-hosts.ts'

beforeAll(async () => {
  await labReset(['node4'])
  await hostOutput(
    'node4',
    `printf 'RekeyLimit 64K\\nLogLevel DEBUG1\\n' >/etc/ssh/sshd_config.d/rekey.conf
    printf '[Service]\\nLogRateLimitIntervalSec=0\\n' | install -D /dev/stdin /run/systemd/system/ssh.service.d/log.conf
    systemctl daemon-reload; systemctl restart ssh; mkdir /opt/transfers`,
  )
})

const limits = { timeoutMs: 120_000 }

function put(path: string, bytes: Buffer): FilePut {
  const content = { kind: 'bytes', bytes, sha256: hash('sha256', bytes) } as const
  return { path, content, mode: 0o600, owner: 'root', group: 'root' }
}

/** Uploads random bytes and downloads them again. The host's own hash is read without SSH. */
async function sendThereAndBack(host: Host, name: string): Promise<void> {
  const [path, bytes] = [`/opt/transfers/${name}`, randomBytes(3 * 2 ** 20)]
  const { blocks } = await host.run([{ text: 'install_files', files: [put(path, bytes)] }], runOptions(limits))
  expect(blocks).toEqual([{ code: 0, stdout: '' }])
  expect(await hostOutput('node4', `sha256sum <${path}`)).toBe(`${hash('sha256', bytes)}  -\n`)
  const arrived = createHash('sha256')
  await host.run([{ text: `cat ${path}` }], runOptions({ ...limits, stdoutTo: (chunk) => void arrived.update(chunk) }))
  expect(arrived.digest('hex')).toBe(hash('sha256', bytes))
}

async function keyExchanges(): Promise<number> {
  return Number(
    await hostOutput(
      'node4',
      'journalctl --sync; journalctl -t sshd -t sshd-session -o cat | grep -c "NEWKEYS received" || :',
    ),
  )
}

describe.each(['ssh2', 'openssh'] as const)('with transport %s', (transport) => {
  it.each(['root', 'deploy'] as const)('files of %s arrive whole across many exchanges of keys', async (user) => {
    const host = await logIn(target('node4', user, { transport }), onTestFinished)
    const before = await keyExchanges()
    await sendThereAndBack(host, 'alone')
    await Promise.all(['a', 'b', 'c'].map((name) => sendThereAndBack(host, name)))
    const exchanges = (await keyExchanges()) - before
    console.log(`${transport}, ${user}: 24 MiB across ${exchanges} exchanges of keys`)
    expect(exchanges).toBeGreaterThan(20)
  })

  it('an upload that stalls while sudo starts is blamed on the connection', async () => {
    const host = await logIn(target('node4', 'deploy', { transport }), onTestFinished)
    const rule = 'OUTPUT -p tcp --sport 22 -j DROP'
    await hostOutput(
      'node4',
      'install /dev/stdin /usr/local/bin/sudo',
      `#!/bin/sh\nsleep 0.5; /usr/bin/sudo rm "$0"; /usr/bin/sudo iptables -I ${rule}; exec /usr/bin/sudo "$@"\n`,
    )
    onTestFinished(async () => void (await hostOutput('node4', `iptables -D ${rule}`)))
    const files = [put('/opt/transfers/stalled', randomBytes(2 ** 20))]
    await expect(host.run([{ text: 'install_files', files }], runOptions({ timeoutMs: 4000 }))).rejects.toMatchObject(
      coded('connection-lost', 'stalled'),
    )
  })
})
