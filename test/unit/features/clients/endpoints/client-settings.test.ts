import { expect, test } from 'vitest'
import { parse } from 'yaml'

import { clientSettings } from '#features/clients/endpoints/client-settings.ts'
import { usualRelease } from '../../../../lab/releases/versions.ts'

const access = {
  endpoints: ['https://10.0.0.1:2379', 'https://[fd00::1]:2379'],
  caFile: "/srv/our keys/it's/ca.crt",
  certFile: '/srv/a.crt',
  keyFile: '/srv/a.key',
}

test('kubeadm: the output is a YAML configuration', () => {
  expect(clientSettings('kubeadm', access, usualRelease)).toBe(`apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
etcd:
  external:
    endpoints:
      - https://10.0.0.1:2379
      - "https://[fd00::1]:2379"
    caFile: "/srv/our keys/it's/ca.crt"
    certFile: /srv/a.crt
    keyFile: /srv/a.key
`)
})

test('without TLS, the output has only endpoints', () => {
  const { endpoints } = access
  expect(clientSettings('kube-apiserver', { endpoints: endpoints.slice(0, 1) }, usualRelease)).toBe(
    '--etcd-servers=https://10.0.0.1:2379\n',
  )
})

test.each([
  '0123',
  'no',
  'Off',
  'y',
  'null',
  '1e3',
  '0o17',
  '0x1f',
  '1_000',
  '.inf',
  '12:30',
  '2026-03-01',
  '1.2',
  'a: b',
])('the user %s stays text in all versions of YAML', (user) => {
  const settings = (program: 'patroni' | 'milvus'): string =>
    clientSettings(program, { ...access, user, password: 'PASSWORD' }, usualRelease)
  for (const version of ['1.1', '1.2'] as const) {
    expect(parse(settings('patroni'), { version })).toMatchObject({ etcd3: { username: user } })
    expect(parse(settings('milvus'), { version })).toMatchObject({ etcd: { auth: { enabled: true, userName: user } } })
  }
})

test('CoreDNS: endpoints are separated by spaces, and the CA is the last argument of tls', () => {
  expect(clientSettings('coredns', { ...access, user: 'dns', password: 'PASSWORD' }, usualRelease)).toBe(`etcd {
    endpoint https://10.0.0.1:2379 https://[fd00::1]:2379
    tls /srv/a.crt /srv/a.key "/srv/our keys/it's/ca.crt"
    credentials dns PASSWORD
}
`)
  expect(clientSettings('coredns', { endpoints: ['http://a:2379'] }, usualRelease)).toBe(
    'etcd {\n    endpoint http://a:2379\n}\n',
  )
})

test('Cilium: endpoints are a YAML list', () => {
  expect(parse(clientSettings('cilium', access, usualRelease))).toEqual({
    endpoints: access.endpoints,
    'trusted-ca-file': access.caFile,
    'cert-file': access.certFile,
    'key-file': access.keyFile,
  })
})

test('Calico: the output is a list of variables', () => {
  const login = { endpoints: ['http://a:2379', 'http://b:2379'], user: 'calico', password: 'PASSWORD' }
  expect(clientSettings('calico', login, usualRelease)).toBe(
    'DATASTORE_TYPE=etcdv3\nETCD_ENDPOINTS=http://a:2379,http://b:2379\nETCD_USERNAME=calico\nETCD_PASSWORD=PASSWORD\n',
  )
})
