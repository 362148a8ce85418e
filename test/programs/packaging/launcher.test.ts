// Needs Linux: it runs shell code for hosts.
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { writeLauncher } from '../../../packaging/tree.ts'

const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-launcher-'))
const installed = join(folder, 'with space')
const here = process.arch === 'arm64' ? 'arm64' : 'x64'

beforeAll(() => {
  for (const each of ['bin', 'node/bin', 'old']) mkdirSync(join(installed, each), { recursive: true })
  writeScript('node/bin/node', 'for each; do echo "$each"; done')
  writeLauncher(installed, here)
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

function writeScript(path: string, text: string): void {
  writeFileSync(join(installed, path), `#!/bin/sh\n${text}\n`)
  chmodSync(join(installed, path), 0o755)
}

function launch(program = join(installed, 'bin/etcd-deploy'), path = ''): { status: number | null; output: string } {
  const env = { PATH: `${path}:${process.env['PATH']}` }
  const { status, stdout, stderr } = spawnSync(program, ['exec', 'two words'], { encoding: 'utf8', env })
  return { status, output: stdout + stderr }
}

test('runs its own Node.js with all arguments, also through symbolic links', () => {
  symlinkSync('with space/bin/etcd-deploy', join(folder, 'link'))
  symlinkSync('link', join(folder, 'second'))
  const output = `${installed}/bin/etcd-deploy.js\nexec\ntwo words\n`
  expect(launch()).toEqual({ status: 0, output })
  expect(launch(join(folder, 'second'))).toEqual({ status: 0, output })
})

test.each(['2.5', '2.17', '2.27'])('refuses glibc %s with a reason', (version) => {
  writeScript('old/getconf', `echo glibc ${version}`)
  const { status, output } = launch(undefined, join(installed, 'old'))
  expect(status).toBe(2)
  expect(output).toContain(`needs glibc 2.28 or newer; this system has glibc ${version}.`)
})

test.each(['2.28', '2.31', '2.100'])('accepts glibc %s', (version) => {
  writeScript('old/getconf', `echo glibc ${version}`)
  expect(launch(undefined, join(installed, 'old')).status).toBe(0)
})

test('refuses another architecture with a reason', () => {
  writeLauncher(installed, here === 'x64' ? 'arm64' : 'x64')
  const { status, output } = launch()
  expect(status).toBe(2)
  expect(output).toMatch(/needs Linux on (x64|arm64) with glibc 2\.28 or newer/)
  writeLauncher(installed, here)
})
