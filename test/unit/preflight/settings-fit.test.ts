import { expect, test } from 'vitest'

import type { Cluster } from '#inventory/model.ts'
import type { ReachedHost } from '#observe/state.ts'
import { settingsFitProblems } from '#preflight/settings-fit.ts'
import { errorsOf } from '../errors-of.ts'
import { cluster, host } from '../observe/samples.ts'

/** What `up` says about node1. */
function messages(of: Cluster, parts: Partial<ReachedHost> = {}): string[] {
  const hosts = new Map(
    of.nodes.map(({ name }) => [name, host(of, name, { hostNames: [`${name}.corp`], process: undefined, ...parts })]),
  )
  const [node] = of.nodes
  const on = hosts.get('node1')
  if (node === undefined || on === undefined) throw new Error('no node1')
  return errorsOf(settingsFitProblems(of, node, on)).map(({ message }) => message)
}

const token = 'jwt,pub-key=/root/a.pem,priv-key=/etc/keys/b.pem,sign-method=RS256'
const running = (name: string, value: string): Partial<ReachedHost> => ({
  process: { executable: '', upS: 9, environment: { [name]: value } },
})
const dropIn = { path: '/etc/systemd/system/etcd.service.d/a.conf', text: '[Service]\nProtectHome=no\n' }

test.each<[string, Record<string, unknown>, Partial<ReachedHost>, string[]]>([
  [
    'a key in a home directory',
    {},
    {},
    ['etcd cannot read /root/a.pem: its systemd unit hides this directory (ProtectHome)'],
  ],
  ['a key that the inventory makes visible', { service: { dropIn: ['ProtectHome=no'] } }, {}, []],
  [
    'a key that a drop-in makes visible',
    {},
    {
      added: { dropIns: [dropIn], environmentFiles: [], environment: {}, environmentLines: [] },
    },
    [],
  ],
  ['a key that the running member uses', {}, running('ETCD_AUTH_TOKEN', token), []],
])('auth-token: %s', (_, parts, on, expected) => {
  expect(messages(cluster({ settings: { 'auth-token': token }, ...parts }), on)).toEqual(expected)
})

test.each<[string, string[]]>([
  ['/root/etcd.log', ['etcd cannot write /root/etcd.log: its systemd unit hides this directory (ProtectHome)']],
  ['/tmp/etcd.log', ['/tmp/etcd.log is only visible to etcd, which has its own /tmp (PrivateTmp)']],
  ['/var/log/etcd/etcd.log', []],
])('log-outputs: %s', (file, expected) => {
  expect(messages(cluster({ settings: { 'log-outputs': file } }))).toEqual(expected)
})
