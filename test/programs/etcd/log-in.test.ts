// Needs Linux: it runs shell code for hosts.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { loginProgram } from '#deployed/login/program.ts'
import { cluster } from '../../unit/observe/samples.ts'

const right = String.raw`a: "b\c" $(d)`

/** Prompts like etcdctl: once more for `--cluster`, and after the two prompts of `user passwd`. */
const etcdctl = String.raw`#!/bin/sh
echo "$*" >>"$0.calls"; env >>"$0.calls"
ask() { echo 'Password: '; echo 'stty: not a terminal' >&2; IFS= read -r password; }
case $* in *passwd*) read -r new; read -r _ ;; esac
case $* in
*'member list'*) echo open; exit ;;
*--user=root*--cluster*) ask; ask ;;
*--user=root*) ask ;;
*) case $* in *endpoint*) echo '[]' ;; esac; echo 'Error: etcdserver: user name is empty' >&2; exit 1 ;;
esac
[ "$password" = '${right}' ] || { echo 'Error: etcdserver: authentication failed' >&2; exit 2; }
case $* in *txn*) cat ;; *passwd*) echo "$new" ;; *get*) printf 'Password: \n\000' ;; *defrag*) exit 5 ;; *) echo done ;; esac
`

function run(args: string, passwords: readonly string[], input = '') {
  const folder = mkdtempSync(join(tmpdir(), 'log-in-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const files = passwords.map((password, index) => {
    writeFileSync(join(folder, String(index)), `${password}\nsalt\n`)
    return join(folder, String(index))
  })
  const real = join(folder, 'etcdctl')
  writeFileSync(real, etcdctl, { mode: 0o755 })
  const program = loginProgram(cluster({ service: { name: 'etcd-of-no-host' } }), files)
  const env = { PATH: process.env['PATH'], LOGIN_ETCDCTL: real }
  const { status, stdout, stderr } = spawnSync('sh', ['-c', program, 'sh', ...args.split(' ')], {
    env,
    input,
    encoding: 'utf8',
  })
  return { status, stdout, stderr, calls: readFileSync(`${real}.calls`, 'utf8') }
}

test.each([
  ['prints only the answer of the second attempt', 'endpoint status --cluster', '', 'done\n'],
  ['leaves values as they are', 'get a', '', 'Password: \n\0'],
  ['passes the requests of a transaction on', 'txn', '\nput a b\n\n', '\nput a b\n\n'],
  ['passes a new password on', 'user passwd app', 'new\nnew\n', 'new\n'],
])('tries each password, and %s', (_, args, input, stdout) => {
  const result = run(args, ['wrong', right], input)
  expect(result).toMatchObject({ status: 0, stdout, stderr: '' })
  expect(result.calls).not.toContain(right)
})

test('does not log in if etcd does not ask, so that it needs no quorum', () => {
  const { stdout, calls } = run('member list', [right])
  expect(stdout).toBe('open\n')
  expect(calls).not.toContain('--user')
})

test.each([
  ['put a', false],
  ['put a --lease 1f', false],
  ['-w json put -- a', false],
  ['put --lease 1f a b', true],
  ['--command-timeout=9s put -- a -b', true],
  ['put a --ignore-value', true],
])('%s gets the password, which must not become a value: %s', (args, logsIn) => {
  expect(run(args, [right]).calls.includes('--user')).toBe(logsIn)
})

test.each(['user add app:secret', 'user add app --no-password'])('%s leaves stdin to its caller', (args) => {
  expect(run(args, [right], 'next line\n')).toMatchObject({ status: 0, stdout: 'done\n' })
})

test('never gives another user the password of root', () => {
  expect(run('user passwd app', [right]).status).not.toBe(0)
})

test.each([
  ['get a', [], 1, /user name is empty\n$/],
  ['get a', ['wrong'], 2, /user name is empty\n.*authentication failed\n$/],
  ['defrag', [right], 5, /./],
])('%s with the passwords %j ends like etcdctl', (args, passwords, status, stderr) => {
  expect(run(args, passwords)).toMatchObject({ status, stderr: expect.stringMatching(stderr) })
})
