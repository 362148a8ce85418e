import { chmodSync, mkdirSync, mkdtempSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'

import { expect, test } from 'vitest'

import { init } from '#features/cluster/init/command.ts'
import { loadInventory } from '#inventory/load.ts'
import { refuseUnsafe } from '#pki/access.ts'
import { publish } from '#pki/publish.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

test('pki/ stays usable after the Finder has shown it', () => {
  const root = mkdtempSync(join(tmpdir(), 'pki-'))
  const cluster = join(root, 'prod')
  mkdirSync(cluster, { mode: 0o700 })
  const leave = (name: string): void => {
    writeFileSync(join(cluster, name), '')
    chmodSync(join(cluster, name), 0o644)
  }
  leave('.DS_Store')
  expect(() => refuseUnsafe(root, cluster)).not.toThrow()
  leave('ca.key')
  expect(() => refuseUnsafe(root, cluster)).toThrow('open to other users')
})

test('two names of the same file are not mistaken for another run', async () => {
  const parent = mkdtempSync(join(tmpdir(), 'pki-'))
  // Like App.crt and app.crt on macOS, these are one file on every system.
  const files = { 'client/app.crt': 'one', 'client/./app.crt': 'another' }
  await expect(publish(parent, '2', files, parent)).rejects.toThrow(/only in upper and lower case.*app\.crt/)
  expect(readdirSync(parent)).toEqual(['.gitignore'])
})

test('init keeps a relative path right if the inventory is behind a link, as in /tmp', async () => {
  const root = mkdtempSync(join(tmpdir(), 'linked-'))
  mkdirSync(join(root, 'private/tmp'), { recursive: true })
  symlinkSync('private/tmp', join(root, 'tmp'))
  const [inventory, key] = [join(root, 'tmp/inventory.ts'), join(root, 'key')]
  writeFileSync(key, '')
  const options = {
    inventory,
    cluster: 'prod',
    etcd: usualRelease,
    nodes: '10.0.0.1',
    sshKey: relative('.', key),
    try: false,
  }
  expect(await init(options, '1.2.3')).toBe(0)
  const { nodes } = await loadInventory(inventory, { connects: false })
  expect(nodes[0]?.ssh.key).toEqual([key])
})
