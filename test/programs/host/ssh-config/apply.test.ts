import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmod, mkdtemp, writeFile } from 'node:fs/promises'
import { homedir, hostname, tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'

import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'

import { applySshConfig } from '#host/ssh-config/apply.ts'
import type { SshTarget } from '#inventory/model.ts'

const hasSsh = spawnSync('ssh', ['-V']).status === 0
const me = userInfo().username

const allOpen: SshTarget['defaulted'] = ['port', 'user', 'key', 'jump', 'knownHosts']
const machines = ['/etc/ssh/ssh_known_hosts', '/etc/ssh/ssh_known_hosts2']

let folder: string
let config: string
// ssh takes the home directory from the account, whatever HOME says.
beforeEach(() => void vi.stubEnv('HOME', userInfo().homedir))

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ssh-config-'))
  config = join(folder, 'config')
  await writeFile(join(folder, 'id_work'), '')
  await writeFile(
    config,
    `
Host web
  HostName 192.0.2.7
  User ana
  Port 2200
  IdentityFile ${folder}/id_work
  IdentityFile ${folder}/id_missing
Host inner
  ProxyJump outer,ben@192.0.2.9:2022
Host outer
  HostName 192.0.2.8
  UserKnownHostsFile none
  IdentityAgent none
  User gate
  ProxyJump first
Host loop
  ProxyJump back
Host back
  ProxyJump loop
Host alone
  ProxyJump none
Match user deploy
  IdentitiesOnly yes
  IdentityAgent %d/agent
Match host relayed
  ProxyCommand nc -x proxy %h %p
  HostKeyAlias Relay
  UserKnownHostsFile ${folder}/known ~/more
  GlobalKnownHostsFile none
  IdentityFile ${folder}/in_agent
Host called
  HostName 192.0.2.10
  HostKeyAlias Known
  UserKnownHostsFile ${folder}/%%_%C_%d_%h_%k_%L_%l_%n_%p_%r_%u_%i ${folder}/\${SSH_CONFIG_TEST}
  IdentityFile ${folder}/\${SSH_CONFIG_TEST}_%n_%k_%h
  ProxyCommand nc %n %h %%n
Host forgets
  UserKnownHostsFile none
Host forgets-all
  UserKnownHostsFile none
  GlobalKnownHostsFile none
Host company
  GlobalKnownHostsFile ${folder}/company
Match host quiet
  IdentityAgent none
`,
  )
})

function target(more: Partial<SshTarget>): SshTarget {
  return {
    transport: 'ssh2',
    host: 'web',
    port: 22,
    user: me,
    key: ['/default/key'],
    agent: false,
    jump: [],
    knownHosts: [],
    config,
    sudo: {},
    defaulted: ['port', 'user', 'key', 'jump'],
    ...more,
  }
}

describe.skipIf(!hasSsh)('an OpenSSH configuration', () => {
  it('sets address, user and the keys that exist', async () => {
    expect(await applySshConfig(target({}))).toMatchObject({
      host: '192.0.2.7',
      port: 2200,
      user: 'ana',
      key: [join(folder, 'id_work')],
      jump: [],
    })
  })

  it('does not override the inventory', async () => {
    const explicit = target({ port: 22, user: 'root', key: ['/mine'], defaulted: [] })
    expect(await applySshConfig(explicit)).toMatchObject({ host: '192.0.2.7', port: 22, user: 'root', key: ['/mine'] })
  })

  it('sets jump hosts, of which the first may have its own jump host', async () => {
    const { jump } = await applySshConfig(target({ host: 'inner', password: { from: 'env', name: 'X' } }))
    expect(jump).toMatchObject([
      { host: 'first', user: me, port: 22 },
      { host: '192.0.2.8', user: 'gate', port: 22 },
      { host: '192.0.2.9', user: 'ben', port: 2022 },
    ])
    for (const hop of jump) expect(hop.password).toBeUndefined()
  })

  it('applies to the jump hosts that it sets', async () => {
    const ours = { host: 'inner', knownHosts: ['/ours'], agent: '/agent' }
    const open = await applySshConfig(target({ ...ours, defaulted: [...allOpen, 'agent'] }))
    expect(open.jump[1]).toMatchObject({ knownHosts: ['/dev/null', ...machines], agent: false })
    const resolved = await applySshConfig(target({ ...ours, defaulted: ['jump'] }))
    expect(resolved.jump[1]).toMatchObject({ knownHosts: ['/ours'], agent: '/agent' })
  })

  it('keeps the jump hosts of the inventory, and also applies to them', async () => {
    const { jump } = await applySshConfig(target({ jump: [target({ host: 'web' })], defaulted: [] }))
    expect(jump).toMatchObject([{ host: '192.0.2.7', user: 'ana' }])
  })

  it('leaves a jump host the user and keys of the host behind it, unless it has an entry of its own', async () => {
    const behind = { user: 'deploy', key: ['/keys/deploy'], inherited: ['user', 'key'] as const }
    const hops = ['192.0.2.1', 'web'].map((host) => target({ ...behind, host }))
    const { jump } = await applySshConfig(target({ jump: hops, defaulted: [] }))
    expect(jump).toMatchObject([{ user: 'deploy' }, { user: 'ana', key: [join(folder, 'id_work'), '/keys/deploy'] }])
    expect(jump[0]?.key[0]).toBe('/keys/deploy')
  })

  it('does not loop if jump hosts refer to each other', async () => {
    const { jump } = await applySshConfig(target({ host: 'loop' }))
    expect(jump.map((hop) => hop.host)).toEqual(['loop', 'back'])
  })

  it('supports `ProxyJump none`', async () => {
    expect((await applySshConfig(target({ host: 'alone' }))).jump).toEqual([])
  })

  it('is evaluated for the user in the inventory', async () => {
    const agent = { identitiesOnly: true, agent: join(homedir(), 'agent') }
    const open: SshTarget['defaulted'] = ['agent']
    expect(await applySshConfig(target({ host: 'x', user: 'deploy', defaulted: open }))).toMatchObject(agent)
    expect(await applySshConfig(target({ host: 'x', user: 'ana', defaulted: open }))).not.toHaveProperty(
      'identitiesOnly',
    )
    const resolved = await applySshConfig(target({ host: 'x', user: 'deploy', agent: '/mine', defaulted: [] }))
    expect(resolved.agent).toBe('/mine')
  })

  it('sets ProxyCommand, the known_hosts files and HostKeyAlias', async () => {
    await writeFile(join(folder, 'in_agent.pub'), '')
    expect(await applySshConfig(target({ host: 'relayed', knownHosts: ['/ours'], defaulted: allOpen }))).toMatchObject({
      proxyCommand: 'nc -x proxy %h %p',
      hostKeyAlias: 'relay',
      knownHosts: [join(folder, 'known'), join(homedir(), 'more')],
      key: [join(folder, 'in_agent')],
    })
  })

  it('can contain tokens and environment variables in paths, and the original host name', async () => {
    vi.stubEnv('SSH_CONFIG_TEST', 'said')
    onTestFinished(() => void vi.unstubAllEnvs())
    await writeFile(join(folder, 'said_called_known_192.0.2.10'), '')
    const found = await applySshConfig(target({ host: 'called', defaulted: allOpen }))
    const { uid } = userInfo()
    const hash = createHash('sha1').update(`${hostname()}192.0.2.1022${me}`).digest('hex')
    const [short] = hostname().split('.')
    const file = `%_${hash}_${homedir()}_192.0.2.10_known_${short}_${hostname()}_called_22_${me}_${me}_${uid}`
    expect(found).toMatchObject({
      knownHosts: [`${folder}/${file}`, `${folder}/said`, ...machines],
      key: [`${folder}/said_called_known_192.0.2.10`],
      proxyCommand: 'nc called %h %%n',
    })
  })

  it('is applied if an older OpenSSH prints tokens without replacing them', async () => {
    const programs = await mkdtemp(join(tmpdir(), 'old-ssh-'))
    const printed = ['hostname 192.0.2.10', 'hostkeyalias known', 'userknownhostsfile ~/%n_%k_%h ${SSH_CONFIG_TEST}/%p']
    await writeFile(
      join(programs, 'ssh'),
      `#!/bin/sh\nprintf '%s\\n' ${printed.map((line) => `'${line}'`).join(' ')}\n`,
    )
    await chmod(join(programs, 'ssh'), 0o755)
    vi.stubEnv('PATH', `${programs}:${process.env['PATH']}`)
    vi.stubEnv('SSH_CONFIG_TEST', '/said')
    onTestFinished(() => void vi.unstubAllEnvs())
    const ours = { knownHosts: ['/ours', '/etc/ssh/ssh_known_hosts'], defaulted: allOpen }
    expect((await applySshConfig(target({ ...ours, host: 'called' }))).knownHosts).toEqual([
      `${homedir()}/called_known_192.0.2.10`,
      '/said/22',
      '/etc/ssh/ssh_known_hosts',
    ])
  })

  it.each([
    ['forgets', ['/dev/null', ...machines]],
    ['forgets-all', ['/dev/null']],
    ['company', ['/ours', 'company']],
    ['alone', ['/ours', '/etc/ssh/ssh_known_hosts']],
  ])('%s: new keys are never saved in a system file, and %j are read', async (host, expected) => {
    const ours = { knownHosts: ['/ours', '/etc/ssh/ssh_known_hosts'], defaulted: allOpen }
    const { knownHosts } = await applySshConfig(target({ ...ours, host }))
    expect(knownHosts).toEqual(expected.map((file) => (file.startsWith('/') ? file : join(folder, file))))
  })

  it('sets no ProxyCommand if the inventory sets jump hosts', async () => {
    for (const jump of [[], [target({ host: 'outer' })]])
      expect(await applySshConfig(target({ host: 'relayed', jump, defaulted: ['key'] }))).not.toHaveProperty(
        'proxyCommand',
      )
  })

  it('keeps agent and known_hosts files if it does not set them', async () => {
    const open: SshTarget['defaulted'] = ['agent', 'knownHosts']
    const ours = { agent: 'SSH_AUTH_SOCK', knownHosts: ['/ours'], defaulted: open }
    expect(await applySshConfig(target({ ...ours, host: 'alone' }))).toMatchObject({
      agent: 'SSH_AUTH_SOCK',
      knownHosts: ['/ours'],
    })
    expect((await applySshConfig(target({ ...ours, host: 'quiet' }))).agent).toBe(false)
  })

  it('is not evaluated with `config: false`', async () => {
    expect(await applySshConfig(target({ config: false }))).toMatchObject({ host: 'web', port: 22, user: me })
  })

  it('is refused with exit code 2 if ssh cannot parse it', async () => {
    const broken = join(folder, 'broken')
    await writeFile(broken, 'NoSuchKeyword yes\n')
    await expect(applySshConfig(target({ config: broken }))).rejects.toMatchObject({
      exitCode: 2,
      answered: expect.stringContaining('nosuchkeyword'),
    })
  })
})

describe('the default configuration on a machine without ssh', () => {
  beforeEach(() => {
    vi.stubEnv('PATH', '/nowhere')
    return () => void vi.unstubAllEnvs()
  })

  it('is refused if it has settings for the host', async () => {
    await expect(applySshConfig(target({ defaulted: ['config'] }))).rejects.toMatchObject({
      code: 'ssh-config-needs-ssh',
      message: expect.stringContaining(`HostName in ${config}:3`),
      next: ['install openssh-client', expect.stringContaining('ssh.config: false')],
    })
  })

  it('is ignored if it only has settings for other hosts', async () => {
    const other = join(folder, 'other')
    await writeFile(other, 'Host github.com\n  HostName ssh.github.com\n')
    expect(await applySshConfig(target({ config: other, defaulted: ['config'] }))).toMatchObject({ host: 'web' })
  })
})
