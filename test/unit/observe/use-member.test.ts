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
