import { spawnSync } from 'node:child_process'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import * as fc from 'fast-check'
import { expect, it } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { knownHostName, matchesHost, parseKnownHosts } from '#host/known-hosts/entries.ts'
import { applySshConfig } from '#host/ssh-config/apply.ts'
import { isInstalled } from '../../../installed.ts'
import { ed25519, line } from '../../../unit/host/known-hosts/host-keys.ts'
import { sshTarget } from '../../../unit/host/target.ts'

const folder = mkdtempSync(join(tmpdir(), 'fuzz-'))

it.skipIf(!isInstalled('ssh-keygen'))('patterns match the same names as in OpenSSH', async () => {
  const word = fc.array(fc.constantFrom('a', 'b', '.', '*', '?', '**'), { minLength: 1, maxLength: 6 })
  const pattern = fc.tuple(fc.boolean(), word).map(([no, letters]) => `${no ? '!' : ''}${letters.join('')}`)
  const name = fc
    .array(fc.constantFrom('a', 'b', '.'), { minLength: 1, maxLength: 6 })
    .map((letters) => letters.join(''))
  const file = join(folder, 'known_hosts')
  await fc.assert(
    fc.property(fc.array(pattern, { minLength: 1, maxLength: 3 }), name, (patterns, host) => {
      const text = line(patterns.join(','), ed25519)
      writeFileSync(file, text)
      const theirs = spawnSync('ssh-keygen', ['-F', host, '-f', file])
      const [ours] = parseKnownHosts(text, file)
      expect(ours && matchesHost(ours, knownHostName(host, 22))).toBe(theirs.status === 0)
    }),
    { numRuns: 150 },
  )
})

it.skipIf(!isInstalled('ssh'))(
  'a random OpenSSH configuration and host name lead to a valid result or to a readable error',
  async () => {
    const file = join(folder, 'config')
    const keyword = fc.constantFrom(
      'Host',
      'HostName',
      'Port',
      'User',
      'ProxyJump',
      'ProxyCommand',
      'IdentityFile',
      'IdentityAgent',
      'UserKnownHostsFile',
      'HostKeyAlias',
      'Match',
      'Include',
    )
    // Not `Match exec`, which would run a random command
    const value = fc.oneof(
      fc.constantFrom(
        '*',
        'node1',
        '22',
        '99999',
        '-l',
        '%h',
        '%',
        '$HOME',
        '"',
        'all',
        'none',
        '[::1]:22',
        'a@b:c,d',
        '@@',
        ':',
        'host node1',
      ),
      fc.string({ maxLength: 12 }).map((text) => text.replaceAll(/exec|include/gi, '')),
    )
    const text = fc
      .array(fc.tuple(keyword, value), { maxLength: 6 })
      .map((lines) => lines.map((words) => words.join(' ')).join('\n'))
    const host = fc.oneof(
      fc.constantFrom('node1', '-oProxyCommand=touch', '$(id)', '::1'),
      fc.string({ minLength: 1, maxLength: 12 }),
    )
    await fc.assert(
      fc.property(text, host, async (config, name) => {
        writeFileSync(file, config)
        const target = sshTarget({
          host: name,
          config: file,
          defaulted: ['port', 'user', 'key', 'agent', 'jump', 'knownHosts'],
        })
        const outcome = await applySshConfig(target).catch((error: unknown) => error)
        if (outcome instanceof Error) {
          expect(outcome).toBeInstanceOf(DeployError)
          expect(outcome).toMatchObject({ exitCode: 2 })
        } else expect(Number.isInteger((outcome as { port: number }).port)).toBe(true)
      }),
      { numRuns: 100 },
    )
  },
)
