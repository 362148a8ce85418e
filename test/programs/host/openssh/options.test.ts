import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'

import { describe, expect, it, onTestFinished, vi } from 'vitest'

import { sshConfiguration, inheritedOptions, loginOptions, masterOptions } from '#host/openssh/options.ts'
import type { SshTarget } from '#inventory/model.ts'
import { sshTarget } from '../../../unit/host/target.ts'

const hasSsh = spawnSync('ssh', ['-V']).error === undefined
const folder = mkdtempSync(join(tmpdir(), 'options-'))

/** The settings that ssh derives from our options and configuration. `own` is the user's configuration. */
function understood(
  more: Partial<SshTarget>,
  own = '',
  person: 'present' | 'absent' = 'absent',
  proxyCommand?: string,
) {
  writeFileSync(join(folder, 'own'), own)
  const target = sshTarget({
    config: join(folder, 'own'),
    defaulted: ['user', 'port', 'key', 'agent', 'jump', 'knownHosts'],
    ...more,
  })
  writeFileSync(join(folder, 'config'), sshConfiguration(target, person))
  const lines = [...masterOptions('/run/x/m'), ...loginOptions(target, proxyCommand)]
  const words = ['-G', '-T', '-F', join(folder, 'config'), ...lines.flatMap((line) => ['-o', line]), '--', 'web']
  const { stdout, stderr } = spawnSync('ssh', words, { encoding: 'utf8' })
  expect(stderr).toBe('')
  return (keyword: string): string[] =>
    stdout.split('\n').flatMap((line) => (line.startsWith(`${keyword} `) ? [line.slice(keyword.length + 1)] : []))
}

const own = `
Host web
  User deploy
  Port 2200
  IdentityFile /own/key
  CertificateFile /own/key-cert.pub
  IdentityAgent /own/agent
  ProxyJump gate
  UserKnownHostsFile /own/known
Host *
  StrictHostKeyChecking no
  BatchMode yes
  ControlPath /own/%h
  ControlPersist 10m
  LocalForward 8080 localhost:80
  RemoteCommand top
  GSSAPIAuthentication yes
`

describe.skipIf(!hasSsh)('the options for ssh', () => {
  it('leave settings that the inventory does not have to the user’s configuration', () => {
    const setting = understood({}, own)
    expect(
      Object.fromEntries(
        [
          'user',
          'port',
          'identityfile',
          'certificatefile',
          'identityagent',
          'proxyjump',
          'userknownhostsfile',
          'gssapiauthentication',
        ].map((key) => [key, setting(key)]),
      ),
    ).toEqual({
      user: ['deploy'],
      port: ['2200'],
      identityfile: ['/own/key'],
      certificatefile: ['/own/key-cert.pub'],
      identityagent: ['/own/agent'],
      proxyjump: ['gate'],
      userknownhostsfile: ['/own/known'],
      gssapiauthentication: ['yes'],
    })
  })

  it('contain the settings of the inventory, which take precedence', () => {
    const setting = understood(
      { user: 'ana', port: 22, key: ['/k y/%h'], agent: false, knownHosts: ['/known one', '~/two'], defaulted: [] },
      own,
    )
    expect([setting('user'), setting('port'), setting('identityagent')]).toEqual([['ana'], ['22'], ['none']])
    expect(setting('identityfile')[0]).toBe('/k y/%%h')
    expect(setting('identitiesonly')).toEqual(['yes'])
    expect(setting('userknownhostsfile')).toEqual([`/known one ${homedir()}/two`])
    expect(setting('globalknownhostsfile')).toEqual(['none'])
    expect(setting('proxyjump')).toEqual([])
  })

  it('add the known_hosts below another $HOME, unless the user’s configuration names a file', () => {
    const home = join(folder, 'another home')
    mkdirSync(join(home, '.ssh'), { recursive: true })
    vi.stubEnv('HOME', home)
    onTestFinished(() => void vi.unstubAllEnvs())
    const usual = `${userInfo().homedir}/.ssh/known_hosts ${userInfo().homedir}/.ssh/known_hosts2`
    expect(understood({})('userknownhostsfile')).toEqual([usual])
    writeFileSync(join(home, '.ssh/known_hosts'), '')
    expect(understood({}, 'Host other\n  Port 1\n')('userknownhostsfile')).toEqual([
      `${home}/.ssh/known_hosts ${usual}`,
    ])
    expect(understood({}, own)('userknownhostsfile')).toEqual(['/own/known'])
  })

  it('override settings of the user that would break the connection', () => {
    const setting = understood({}, own)
    expect(setting('stricthostkeychecking')).toEqual(['ask'])
    expect(setting('controlpath')).toEqual(['/run/x/m'])
    expect(setting('controlpersist')).toEqual(['no'])
    expect(setting('localforward')).toEqual([])
    expect(setting('batchmode')).toEqual(['no'])
    expect(setting('remotecommand')).toEqual([])
  })

  it('disable passwords without a terminal, because servers count an empty one as a failure', () => {
    const ways = ['passwordauthentication', 'kbdinteractiveauthentication']
    const absent = understood({})
    expect(ways.flatMap((way) => absent(way))).toEqual(['no', 'no'])
    const present = understood({}, '', 'present')
    expect(ways.flatMap((way) => present(way))).toEqual(['yes', 'yes'])
  })

  it('exclude the user’s and the system’s configuration with `config: false`', () => {
    const setting = understood({ config: false }, own)
    expect([setting('user'), setting('port'), setting('gssapiauthentication')]).not.toContain(['deploy'])
    expect(setting('port')).toEqual(['22'])
  })

  it('replace the jump host of the user’s configuration by that of the inventory', () => {
    const setting = understood({ jump: [sshTarget()], defaulted: [] }, own, 'absent', `'ssh' '-F' '/a b' -W '[%h]:%p'`)
    expect(setting('proxycommand')).toEqual([`'ssh' '-F' '/a b' -W '[%h]:%p'`])
    expect(setting('proxyjump')).toEqual([])
  })

  it('give a jump host the key and known_hosts files of the host behind it', () => {
    const hop = sshTarget({ user: 'deploy', key: ['/k'], knownHosts: ['/known'], inherited: ['key', 'knownHosts'] })
    expect(inheritedOptions(hop)).toEqual([
      'IdentityFile "/k"',
      'UserKnownHostsFile "/known"',
      'GlobalKnownHostsFile none',
    ])
    expect(inheritedOptions(sshTarget({ key: ['/k'] }))).toEqual([])
  })
})
