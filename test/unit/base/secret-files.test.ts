import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

const src = join(import.meta.dirname, '../../../src')
const sources = readdirSync(src, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts'))
  .map((file) => ({ file, text: readFileSync(join(src, file), 'utf8') }))

/** Add a file only if nothing that it writes can have a key, a password or etcd's data. */
const withoutSecrets: Record<string, string> = {
  'base/durable-files.ts': 'decides for its callers',
  'base/git/ignore.ts': 'rules for Git',
  'binaries/cache.ts': 'releases of etcd',
  'binaries/download.ts': 'releases of etcd',
  'binaries/unpack.ts': 'releases of etcd',
  'editing/create.ts': 'the inventory, which only names the sources of secrets',
  'editing/edit.ts': 'the inventory',
  'etcd/kv/spool-file.ts': 'gets an open file without a name',
  'features/certificates/issue-client.ts': 'certificates; the type of publicMode refuses the key',
  'features/certificates/signer/request.ts': 'requests for certificates',
  'features/cluster/init/editor-help.ts': 'settings for editors',
  'features/maintain/timer/launchd.ts': 'the timer',
  'features/maintain/timer/systemd.ts': 'the timer',
  'features/monitoring/certificates.ts': 'the certificate of the CA',
  'features/monitoring/command.ts': 'settings for Prometheus',
  'features/state/local/turn.ts': 'a process ID',
  'features/state/standing/signer.ts': 'the certificate of a CA',
  'features/state/standing/update.ts': 'the inventory',
  'features/state/takeover/write-inventory.ts': 'the inventory',
  'host/known-hosts/host-key.ts': 'public keys of hosts',
  'host/openssh/folder.ts': 'settings for ssh',
  'host/openssh/master.ts': 'public keys of hosts',
  'inventory/trial.ts': 'the inventory',
  'pki/access.ts': 'an empty file',
  'pki/signer/run-program.ts': 'a request for a certificate',
  'pki/writable.ts': 'an empty file',
  'ui/run-log.ts': 'events',
}

/** A call that can create a file, or that declares one as public. */
const writes =
  /(?<![.\w])(writeFile|appendFile|appendToFile|copyFile|cp|createWriteStream)(Sync)?\(|\bopen(Sync)?\([^()]*, '[wa]|\bpublicMode\b|import (\* as )?\w+ from 'node:fs/

test('no file decides by itself whether what it writes is a secret', () => {
  const deciding = sources.filter(({ text }) => writes.test(text) && !text.includes('prepareSecretFile('))
  const unlisted = deciding.map(({ file }) => file).filter((file) => !(file in withoutSecrets))
  expect(unlisted, 'use writeFiles without publicMode, or createSecretFile').toEqual([])
})

test('a file that writes secrets takes every mode from prepareSecretFile', () => {
  const writers = sources.filter(({ file, text }) => !file.startsWith('base/') && text.includes('prepareSecretFile('))
  expect(writers.filter(({ text }) => /\b0o[46]\d\d\b|publicMode/.test(text)).map(({ file }) => file)).toEqual([])
})
