// Needs Linux: it runs shell code for hosts.
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { expect, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { temporaryFolder } from '../../../unit/pki/openssl.ts'

const script = shellFile(import.meta.url, '../../../../src/features/exec/needs-reboot.sh')

function needsReboot(running: string, files: string[], installed = '6.1.76-1'): boolean {
  const root = temporaryFolder()
  const programs = {
    uname: `[ "$1" = -r ] && echo ${running} || echo '#1 SMP PREEMPT_DYNAMIC Debian 6.1.76-1 (2024-02-01)'`,
    'dpkg-query': installed === '' ? 'exit 1' : `printf ${installed}`,
    'needs-restarting': 'exit 0',
  }
  const texts = [
    ...files.map((path) => [path, '']),
    ...Object.entries(programs).map(([name, text]) => [`bin/${name}`, text]),
  ]
  for (const [path = '', text] of texts) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  }
  const env = { PATH: `${root}/bin:/usr/bin:/bin` }
  const { status, stderr } = spawnSync('sh', ['-euc', `${script}\nneeds_reboot "$1"`, 'sh', root], {
    env,
    encoding: 'utf8',
  })
  expect(stderr).toBe('')
  return status === 0
}

test.each<[string, string[], boolean]>([
  ['6.1.0-18-amd64', [], false],
  ['6.1.0-18-amd64', ['run/reboot-required'], true],
  ['6.1.0-18-amd64', ['boot/vmlinuz-6.1.0-9-amd64', 'boot/vmlinuz-6.1.0-18-amd64'], false],
  ['6.1.0-9-amd64', ['boot/vmlinuz-6.1.0-9-amd64', 'boot/vmlinuz-6.1.0-18-amd64'], true],
  ['6.1.0-18-amd64', ['boot/vmlinuz-6.1.0-18-rt-amd64'], false],
  ['6.1.0-18-cloud-arm64', ['boot/vmlinuz-6.12.38+deb13-cloud-arm64'], true],
  ['6.12.38+deb13-amd64', ['boot/vmlinuz-6.12.38+deb13-amd64', 'boot/vmlinuz-6.1.0-37-amd64'], false],
  ['5.14.0-362.8.1.el9_3.x86_64', ['boot/vmlinuz-0-rescue-9f', 'boot/vmlinuz-5.14.0-362.8.1.el9_3.x86_64'], false],
  ['6.9.7-arch1-1', ['boot/vmlinuz-linux', 'lib/modules/6.10.2-arch1-1/vmlinuz'], true],
])('running %s with %j needs a reboot: %s', (running, files, expected) => {
  expect(needsReboot(running, files)).toBe(expected)
})

test.each([
  ['6.1.85-1', true],
  ['', false],
])('with version "%s" of the package of the running kernel, a reboot is needed: %s', (installed, expected) => {
  expect(needsReboot('6.1.0-18-amd64', [], installed)).toBe(expected)
})
