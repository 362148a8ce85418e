import { execFileSync } from 'node:child_process'
import { cpSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

import { expect, onTestFinished, test } from 'vitest'

import { temporaryFolder } from '../../unit/steps/local-script.ts'

const repository = fileURLToPath(new URL('../../..', import.meta.url))

/** Loads the example with a script in place of `ansible-inventory`. Returns the addresses of its node, or the error. */
async function load(ansible?: string): Promise<string> {
  const cwd = await temporaryFolder(onTestFinished)
  cpSync(join(repository, 'docs/examples/ansible/inventory.ts'), join(cwd, 'inventory.ts'))
  if (ansible !== undefined) writeFileSync(join(cwd, 'ansible-inventory'), `#!/bin/sh\n${ansible}\n`, { mode: 0o755 })
  for (const program of ['bash', 'cat']) symlinkSync(join('/bin', program), join(cwd, program))
  const script = `const { readInventory } = await import(${JSON.stringify(join(repository, 'src/inventory/load.ts'))})
    console.log(await readInventory('inventory.ts').then(
      ({ inventory: { nodes: { a } } }) => a.address + ' by ' + a.ssh.host,
      (error) => error.message + error.answered,
    ))`
  const options = { cwd, env: { ...process.env, PATH: cwd }, encoding: 'utf8' } as const
  return execFileSync(process.execPath, ['--input-type=module', '-e', script], options).trim()
}

test.each([
  { bind_address: '10.0.0.1' },
  { bind_address: '10.0.0.9', etcd_bind_address: '10.0.0.1' },
  { bind_address: '10.0.0.1', etcd_bind_address: '' },
  { bind_address: '0.0.0.0', ip: '10.0.0.1' },
])('a member listens on the address in %j', async (variables) => {
  const listing = { etcd: { hosts: ['a'] }, _meta: { hostvars: { a: { ansible_host: '203.0.113.1', ...variables } } } }
  expect(await load(`echo '${JSON.stringify(listing)}'`)).toBe('10.0.0.1 by 203.0.113.1')
})

test.each([
  'Attempting to decrypt but no vault secrets found.',
  'Decryption failed (no vault secrets were found that could decrypt).',
  'Error in vault password prompt (default): EOFError (ctrl-d) on prompt for (default)',
])('the error names the variable for the vault after: %s', async (answer) => {
  expect(await load(`echo '${answer}' >&2; exit 4`)).toContain('set ANSIBLE_VAULT_PASSWORD_FILE')
})

test('any other error of Ansible is printed without that advice', async () => {
  const error = await load('echo cannot parse vault.yml >&2; exit 1')
  expect(error).toContain('cannot parse vault.yml')
  expect(error).not.toContain('ANSIBLE_VAULT')
})

test('without Ansible, the error names its package', async () => {
  expect(await load()).toContain('install the package ansible-core')
})
