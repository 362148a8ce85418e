import { execFileSync } from 'node:child_process'
import { mkdir, readFile, readdir, writeFile } from 'node:fs/promises'
import { userInfo } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { bytesContent, putFiles } from '#desired/file.ts'
import type { ObservedState } from '#observe/state.ts'
import { withConnectionTest } from '#steps/certificates.ts'
import { desiredState } from '../../unit/desired/samples.ts'
import { cluster, host } from '../../unit/observe/samples.ts'
import { putPrograms, runHere, temporaryFolder } from '../../unit/steps/local-script.ts'

/** A fake etcdctl that fails if the file `rejected` lists the certificate for the contacted member, `itself` or `other`. */
const etcdctl = `
case $ETCDCTL_ENDPOINTS in *10.0.0.2*) by=other ;; *) by=itself ;; esac
grep -qxF "$by $(cat "$ETCDCTL_CERT")" "$HOST/rejected" || exit 0
echo 'x509: not authorized' >&2; exit 1`

test.each<[string, string[], { peer: string; code: number; stdout: string }]>([
  ['both accept them', [], { peer: 'new', code: 0, stdout: '' }],
  ['the other member rejects them', ['other new'], { peer: 'old', code: 1, stdout: '#@ rejected-by the member at https://10.0.0.2:2379' }], // prettier-ignore
  ['etcdctl on the host rejects them', ['itself admin'], { peer: 'old', code: 1, stdout: '#@ rejected-by etcdctl' }],
  ['the other member rejected the previous ones as well', ['other new', 'other old'], { peer: 'new', code: 0, stdout: '' }], // prettier-ignore
])('new certificates, if %s', async (_, rejected, expected) => {
  const folder = await temporaryFolder(onTestFinished)
  const [bin, config] = [join(folder, 'bin'), join(folder, 'etcd')]
  const sample = cluster({ tls: { mode: 'mutual' } })
  const of = { ...sample, paths: { ...sample.paths, bin, config } }
  const at = layoutOf(of)
  for (const each of [bin, at.tlsDir, at.adminDir]) await mkdir(each, { recursive: true })
  await putPrograms(bin, { systemctl: 'echo MainPID=0', etcdctl: `HOST=${folder}\n${etcdctl}`, sleep: '' })
  await writeFile(join(folder, 'rejected'), rejected.map((line) => `${line}\n`).join(''))
  for (const path of [at.peerCert, at.peerKey]) await writeFile(path, 'old')
  await writeFile(at.adminCert, 'admin')

  const environment = {
    ETCD_CERT_FILE: at.serverCert,
    ETCD_PEER_CERT_FILE: at.peerCert,
    ETCD_ADVERTISE_CLIENT_URLS: 'https://10.0.0.2:2379',
  }
  const process = { executable: '', upS: 9, environment }
  const observed: ObservedState = {
    hosts: new Map(['node1', 'node2'].map((name) => [name, host(of, name, { process })])),
  }
  const group = execFileSync('id', ['-gn'], { encoding: 'utf8' }).trim()
  const rights = { mode: 0o600, owner: userInfo().username, group, shows: 'certificate' as const }
  const files = [at.peerCert, at.peerKey].map((path) => ({
    path,
    ...rights,
    content: bytesContent(Buffer.from('new')),
  }))
  const change = putFiles(observed, 'node1', 'install peer certificate', files)
  const { script } = withConnectionTest(
    change,
    desiredState(of, observed, { kind: 'formed', token: 't', clusterId: 'cc' }),
    observed,
    true,
  )

  const { code, stdout } = await runHere(script, bin)
  expect({ code, stdout: stdout.trim(), peer: await readFile(at.peerCert, 'utf8') }).toEqual(expected)
  expect(await readFile(at.peerKey, 'utf8')).toBe(expected.peer)
  expect((await readdir(at.tlsDir)).toSorted()).toEqual(['peer.crt', 'peer.key'])
})
