import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'

import { expect, vi } from 'vitest'

import type { SignerOptions } from '#inventory/define.ts'
import { LabError, run } from '../../lab/process.ts'
import { preparePkiTools } from '../../lab/releases/pki-tools.ts'
import { companyCa, type CompanyCa } from '../../unit/pki/signer/company-ca.ts'
import { freePort } from '../host/loopback-sshd.ts'

/** Debian's cfssl as a service on loopback, which alone reads the key of its intermediate CA. */
export interface CfsslService {
  ca: CompanyCa
  /** Its profiles are `server`, `peer` and `client`, `web` without clientAuth, and `aged` with four hours left. All sign for one day. */
  signer(profile?: string): SignerOptions
  stop(): Promise<void>
}

export async function startCfssl(name: string): Promise<CfsslService> {
  const tools = await preparePkiTools()
  if ('reason' in tools) throw new LabError(`cfssl: ${tools.reason}`)
  const ca = companyCa(name)
  const profile = (...purposes: string[]) => ({ expiry: '24h', usages: ['signing', ...purposes] })
  const both = profile('server auth', 'client auth')
  const profiles = {
    server: both,
    peer: both,
    client: profile('client auth'),
    web: profile('server auth'),
    aged: { ...both, backdate: '20h' },
  }
  const config = join(ca.folder, 'config.json')
  writeFileSync(config, JSON.stringify({ signing: { default: profiles.web, profiles } }))
  const port = String(await freePort())
  const files = ['-ca', ca.issuing, '-ca-key', ca.key, '-config', config]
  const service = spawn(tools.cfssl, ['serve', '-address', '127.0.0.1', '-port', port, ...files], { stdio: 'ignore' })
  const ended = once(service, 'exit')
  process.once('exit', () => service.kill())
  const remote = ['-remote', `http://127.0.0.1:${port}`]
  await vi.waitFor(() => once(connect(Number(port), '127.0.0.1').end(), 'connect'), { timeout: 30_000 })
  return {
    ca,
    signer: (used = '{use}') => ({
      ca: ca.chain,
      signWith: [tools.cfssl, 'sign', ...remote, '-profile', used, '{request}'],
    }),
    async stop() {
      service.kill()
      await ended
    },
  }
}

/** Expects that no file of the controller contains the key of this CA. */
export async function expectKeyAbsent({ key }: Pick<CompanyCa, 'key'>, folder: string): Promise<void> {
  // The first line of Base64 is mostly the same in all keys of one type.
  const [, , line = ''] = readFileSync(key, 'utf8').split('\n')
  expect(await run('grep', ['-rlF', '--', line, folder])).toMatchObject({ code: 1, stdout: '' })
}
