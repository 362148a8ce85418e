import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { openPki } from '#pki/open.ts'
import { toldBy, type Told } from '../../../cli/local-hosts.ts'
import { notBefore } from '../../../pki/samples.ts'
import { madePki, site, type Site } from '../../certificates/certs/run.ts'

const urls = 'https://10.0.0.1:2379,https://10.0.0.2:2379,https://10.0.0.3:2379'

const run = (at: Site, ...args: string[]): Promise<Told> => toldBy(['endpoints', '-i', at.inventory, ...args])

async function withClients(...names: string[]): Promise<Site> {
  const at = site()
  await madePki(at)
  for (const name of names) await at.certs('issue', name, '--out', join(at.folder, name))
  return at
}

test('prints the endpoints with only the inventory', async () => {
  expect(await run(site())).toEqual({ code: 0, stdout: `${urls}\n`, stderr: '' })
  expect((await run(site({ mode: 'off' }), '--for', 'k3s')).stdout).toBe(
    `--datastore-endpoint=${urls.replaceAll('https', 'http')}\n`,
  )
})

test('kubeadm: uses the only client with the paths of Kubernetes, and prints on stderr how to copy the files', async () => {
  const { code, stdout, stderr } = await run(await withClients('apiserver'), '--for', 'kubeadm')
  expect(code).toBe(0)
  expect(stdout).toContain('    caFile: /etc/kubernetes/pki/etcd/ca.crt\n')
  expect(stdout).toContain('    keyFile: /etc/kubernetes/pki/etcd/apiserver.key\n')
  expect(stderr).toContain('certs export apiserver --format pem --out DIR')
})

test('the certificate of Prometheus is never chosen for another program', async () => {
  expect(await run(await withClients('prometheus'), '--for', 'kubeadm')).toMatchObject({ code: 1, stdout: '' })
  expect((await run(await withClients('prometheus', 'apiserver'), '--for', 'kubeadm')).stdout).toContain(
    '/apiserver.key',
  )
})

test('the health check of haproxy gets a key only if the user has chosen one', async () => {
  const at = await withClients('app')
  expect(await run(at, '--for', 'haproxy')).toMatchObject({ code: 3, stdout: '' })
  expect((await run(at, '--for', 'haproxy', '--client', 'app')).stdout).toContain('/app.crt')
  expect((await run(await withClients('app', 'haproxy'), '--for', 'haproxy')).stdout).toContain('/haproxy.crt')
  const inventory = join(at.folder, 'with-port.mjs')
  writeFileSync(inventory, readFileSync(at.inventory, 'utf8').replace('{', '{ metricsPort: 2381,'))
  expect((await run({ ...at, inventory }, '--for', 'haproxy')).stdout).toContain(
    'server node1 10.0.0.1:2379 port 2381\n',
  )
})

test('with several clients, --client selects one, and --dir sets the directory of its files', async () => {
  const at = await withClients('apiserver', 'backup')
  expect((await run(at, '--for', 'kube-apiserver')).stdout).toContain('/apiserver.key')
  expect(await run(at, '--for', 'patroni')).toMatchObject({
    code: 2,
    stdout: '',
    stderr: expect.stringContaining('--client NAME'),
  })
  const { stdout } = await run(at, '--for', 'kube-apiserver', '--client', 'backup', '--dir', '/keys')
  expect(stdout.split('\n').slice(1)).toEqual([
    '--etcd-cafile=/keys/ca.crt',
    '--etcd-certfile=/keys/backup.crt',
    '--etcd-keyfile=/keys/backup.key',
    '',
  ])
})

test('etcdctl: prints existing paths in pki/, and no secrets', async () => {
  const at = await withClients('backup')
  const { stdout, stderr } = await run(at, '--for', 'etcdctl', '--client', 'backup')
  const paths = [...stdout.matchAll(/^export ETCDCTL_(?:CACERT|CERT|KEY)=(.*)$/gm)].map(([, path = '']) => path)
  const [ca = '', cert = '', key = ''] = paths.map((path) => readFileSync(path, 'utf8'))
  expect(cert).toBe(readFileSync(join(at.folder, 'backup', 'backup.crt'), 'utf8'))
  expect(key).toBe(readFileSync(join(at.folder, 'backup', 'backup.key'), 'utf8'))
  expect(ca).toBe(readFileSync(join(at.folder, 'backup', 'ca.crt'), 'utf8'))
  expect(stdout + stderr).not.toMatch(/PRIVATE|BEGIN/)
})

test('prints only the CA if members require no client certificates', async () => {
  const at = site({ mode: 'server' })
  await madePki(at)
  const { code, stdout } = await run(at, '--for', 'kube-apiserver')
  expect([code, stdout]).toEqual([0, `--etcd-servers=${urls}\n--etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt\n`])
})

test('--json prints one object', async () => {
  const at = await withClients('apiserver')
  const { stdout } = await run(at, '--for', 'k3s', '--json')
  expect(JSON.parse(stdout)).toEqual({
    v: 1,
    type: 'endpoints',
    endpoints: urls.split(','),
    caFile: '/etc/rancher/k3s/etcd/ca.crt',
    certFile: '/etc/rancher/k3s/etcd/apiserver.crt',
    keyFile: '/etc/rancher/k3s/etcd/apiserver.key',
  })
})

test.each<[string, () => Promise<Site>, string[], number, RegExp]>([
  ['no pki/ yet', () => Promise.resolve(site()), ['--for', 'kubeadm'], 2, /create a CA with etcd-deploy up/],
  ['no client yet', () => withClients(), ['--for', 'kubeadm'], 1, /certs issue NAME/],
  ['no such client', () => withClients('a'), ['--for', 'k3s', '--client', 'b'], 2, /certs issue b/],
  ['no admin yet', () => withClients(), ['--for', 'etcdctl'], 1, /create it with: etcd-deploy up/],
  [
    'the certificate of the admin for another program',
    () => withClients(),
    ['--for', 'k3s', '--client', 'admin'],
    2,
    /not available to clients/,
  ],
  ['an unknown program', () => withClients(), ['--for', 'vault'], 2, /etcdctl, kube-apiserver, kubeadm, k3s/],
])('%s: prints nothing on stdout, and the fix on stderr', async (_, made, args, exit, message) => {
  const { code, stdout, stderr } = await run(await made(), ...args)
  expect([code, stdout]).toEqual([exit, ''])
  expect(stderr).toMatch(message)
})

test('during a CA rotation, no single file in pki/ is sufficient', async () => {
  const at = await withClients('backup')
  const store = await openPki(join(at.folder, 'pki'), 'prod')
  await store?.beginCa({ from: 'new', key: 'ecdsa-p256', subject: {}, notBefore, years: 10 })
  expect(await run(at, '--for', 'etcdctl', '--client', 'backup')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--dir DIR'),
  })
})

test.each([
  ['3.5.23', true],
  ['3.5.24', false],
])('kubeadm: warns if it may refuse the version of etcd (%s: %s)', async (version, warns) => {
  const at = site({ mode: 'off' })
  writeFileSync(at.inventory, readFileSync(at.inventory, 'utf8').replace('3.6.18', version))
  const { code, stderr } = await run(at, '--for', 'kubeadm')
  expect(code).toBe(0)
  expect(stderr.includes('kubeadm 1.34 and later needs etcd 3.5.24')).toBe(warns)
})

test('apisix: uses the client of that name and the directory to which it is delivered', async () => {
  const at = site({ clients: { apisix: { cn: 'apisix', deliver: { to: ['gate'], directory: '/k' } } } })
  await madePki(at)
  for (const name of ['other', 'apisix']) await at.certs('issue', name, '--out', join(at.folder, name))
  const stdout = `apisix:
  ssl:
    ssl_trusted_certificate: /k/ca.crt
deployment:
  etcd:
    host:
      - ${urls.replaceAll(',', '\n      - ')}
    prefix: /apisix
    tls:
      cert: /k/apisix.crt
      key: /k/apisix.key
      verify: true
      sni: localhost
`
  const stderr = expect.stringMatching(/^the variable APISIX_DEPLOYMENT_ETCD_HOST overrides .*\n$/)
  expect(await run(at, '--for', 'apisix')).toEqual({ code: 0, stdout, stderr })
})

test('milvus: gets a certificate even if members ask for none, and a warning about its variable', async () => {
  const at = site({ mode: 'server' })
  await madePki(at)
  await at.certs('issue', 'm', '--out', join(at.folder, 'm'))
  const { stdout, stderr } = await run(at, '--for', 'milvus', '--dir', '/k')
  expect(stdout).toBe(`etcd:
  endpoints: "${urls.replaceAll('https://', '')}"
  rootPath: by-dev
  ssl:
    enabled: true
    tlsCert: /k/m.crt
    tlsKey: /k/m.key
    tlsCACert: /k/ca.crt
    tlsMinVersion: 1.2
`)
  expect(stderr).toContain('ETCD_ENDPOINTS')
})

test.each(['patroni', 'apisix', 'milvus', 'haproxy'])('%s: names no files without TLS', async (program) => {
  const stdout = expect.not.stringMatching(/https|\.crt|true|check-ssl/)
  expect(await run(site({ mode: 'off' }), '--for', program)).toMatchObject({ code: 0, stdout })
})

test.each(['--listen', '--domain'])('%s is refused for other programs', async (flag) => {
  expect(await run(site({ mode: 'off' }), '--for', 'k3s', flag, 'a')).toMatchObject({ code: 2, stdout: '' })
})
