import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

const job = readFileSync(new URL('../../../../../src/features/backups/job/job.sh', import.meta.url), 'utf8')
const [awaitMember = ''] = /^await_member\(\) \{$[^]*?^\}$/m.exec(job) ?? []

test.each([
  ['the timer, while the member starts', 'running', 'start', 600],
  ['the timer, while the member runs', 'running', 'running', 0],
  ['the timer, while the member is stopped', 'running', 'dead', 0],
  ['backup now, while the member starts', 'waiting', 'start', 0],
])('a run of %s (%s, %s) waits at most %s s', (_, timer, member, seconds) => {
  const script = `set -eu; service_name=etcd waited=0
    systemctl() { case $2 in etcd-backup.timer) echo SubState=${timer} ;; etcd.service) echo SubState=${member} ;; esac; }
    sleep() { waited=$((waited + $1)); }
    ${awaitMember}
    await_member; echo $waited`
  expect(Number(execFileSync('sh', ['-c', script], { encoding: 'utf8' }))).toBe(seconds)
})
