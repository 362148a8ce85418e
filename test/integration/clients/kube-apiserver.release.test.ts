import { spawnSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { existsSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { cache } from '../../lab/folders.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import { storeOf } from '../support/store.ts'
import { members, settingsFor } from './programs.ts'

const { address, container } = labHost('node4')
const version = '1.34.3'

// A build with Go takes many minutes, so the program comes from conda-forge. endpoints.test.ts tests the flags without it.
test.runIf(spawnSync('micromamba', ['--version']).status === 0)(
  'kube-apiserver stores objects with the printed flags, after a renewal without a restart, and after a new CA',
  { timeout: 1_200_000 },
  async () => {
    await labReset(['node4'])
    onTestFinished(async () => void (await labReset(['node4'])))
    const deliver = { to: [address], directory: '/etc/kubernetes/pki/etcd' }
    const site = await newCluster(members, { tls: { clients: { apiserver: { cn: 'apiserver', deliver } } } })
    onTestFinished(() => site.remove())
    await startApiserver(await settingsFor(site, 'kube-apiserver'))
    await expectStored('first')

    const previous = (await storeOf(site)).leaf('apiserver', 'client')?.serial ?? ''
    await expectDone(site.run('rotate-certs'))
    await expectDone(site.run(['certs revoke', previous]))
    await expectDone(site.run(['restart', '--yes']))
    await expectStored('renewed')

    const reloadWith = ['systemctl', 'try-restart', 'kube-apiserver']
    site.edit({ tls: { clients: { apiserver: { cn: 'apiserver', deliver: { ...deliver, reloadWith } } } } })
    await expectDone(site.run(['rotate-certs', '--ca', '--no-snapshot'], { timeoutMs: 400_000 }))
    expect((await storeOf(site)).trusted).toEqual([2])
    await expectStored('new-ca')
  },
)

async function startApiserver(flags: string): Promise<void> {
  const place = join(cache, 'kubernetes-server', version)
  const program = join(place, 'bin/kube-apiserver')
  const create = ['create', '-y', '--no-deps', '-p', place, '-c', 'conda-forge', `kubernetes-server=${version}`]
  if (!existsSync(program)) await mustRun('micromamba', create, { timeoutMs: 600_000 })
  await mustRun('docker', ['cp', program, `${container}:/usr/local/bin/`])
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const script = `cat >/run/sa.key; echo test,test,1,system:masters >/run/tokens
    systemd-run --unit kube-apiserver -p TimeoutStopSec=10 kube-apiserver ${flags.replaceAll('\n', ' ')} \\
      --advertise-address ${address} --token-auth-file /run/tokens --service-account-issuer lab \\
      --service-account-key-file /run/sa.key --service-account-signing-key-file /run/sa.key`
  await hostOutput('node4', script, privateKey.export({ type: 'pkcs8', format: 'pem' }).toString())
}

async function expectStored(name: string): Promise<void> {
  const headers = { authorization: 'Bearer test', 'content-type': 'application/json' }
  const stored = async (): Promise<string> => {
    await new Promise((resolve) => {
      const options = { method: 'POST', headers, rejectUnauthorized: false, signal: AbortSignal.timeout(10_000) }
      request(`https://${address}:6443/api/v1/namespaces`, options, (answer) => resolve(answer.resume()))
        .on('error', resolve)
        .end(JSON.stringify({ metadata: { name } }))
    })
    return hostOutput('node1', `etcdctl get --keys-only /registry/namespaces/${name}`)
  }
  await expect.poll(stored, { timeout: 180_000, interval: 2000 }).toContain(name)
}
