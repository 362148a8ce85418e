// Needs Linux: it runs shell code for hosts.
import { execFileSync } from 'node:child_process'

import { expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { proxyVariables } from '#etcd/settings/proxies.ts'

test('etcdctl ignores every proxy variable that the unit removes for etcd', () => {
  const script = shellFile(import.meta.url, '../../../src/observe/use-member.sh')
  expect(script).toContain(`\nunset ${proxyVariables.join(' ')}\n`)
})

test.each([
  ['NRestarts=4', 'counted by systemd', '4 4 4 4'],
  ['', 'counted by the script, as systemd 219 does not', '0 0 0 1'],
])('%s: restarts are %s', (line, _, expected) => {
  const script = shellFile(import.meta.url, '../../../src/observe/use-member.sh')
  const run = `
systemctl() { printf '%s\\n' "MainPID=$now" ${line}; }
${script}
for now in 10 10 0 11; do read_unit; printf '%s ' "$restarts"; done`
  const output = execFileSync('sh', ['-euc', run, 'sh', 'etcd', 'etcdctl', '', '', '', ''], { encoding: 'utf8' })
  expect(output.trim()).toBe(expected)
})

test.skipIf(process.platform !== 'linux').each([
  ['https://10.0.0.1:1,https://127.0.0.1:2', 'https://127.0.0.1:2'],
  ['http://127.0.0.1:1,https://10.0.0.1:2', 'https://10.0.0.1:2'],
  ['http://0.0.0.0:1,https://0.0.0.0:1', 'https://127.0.0.1:1'],
  ['http://[::]:1', 'http://[::1]:1'],
  [undefined, 'https://inventory:1'],
])('a member that listens at %s is asked at %s', (urls, expected) => {
  const script = shellFile(import.meta.url, '../../../src/observe/use-member.sh')
  const run = `${script}\npid=$$; point_to_member; printf %s "$ETCDCTL_ENDPOINTS"`
  const env = { OLD_ETCD_LISTEN_CLIENT_URLS: 'https://old:1', ETCD_LISTEN_CLIENT_URLS: urls, PATH: process.env['PATH'] }
  const access = ['etcd', 'etcdctl', '', '', '', 'https://inventory:1']
  expect(execFileSync('sh', ['-euc', run, 'sh', ...access], { encoding: 'utf8', env })).toBe(expected)
})
