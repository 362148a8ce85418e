import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { bytesContent } from '#desired/file.ts'
import type { DesiredState } from '#desired/state.ts'
import type { Connection, Host } from '#host/host.ts'
import { desiredPassword, type LoginSources } from '#login/desired-password.ts'
import { passwordLender } from '#login/lending-hosts.ts'
import { addToHistory } from '#login/password-history.ts'
import { declaredPassword } from '#login/passwords.ts'
import type { ObservedFile, ObservedState } from '#observe/state.ts'
import { rootLogin } from '#steps/login/root-login.ts'
import { cluster, etcd, host, stopped } from '../observe/samples.ts'

const of = cluster({ auth: { root: { password: { env: 'ROOT' } } }, state: { passphrase: { env: 'STATE' } } })
const path = '/etc/etcd-login/password'
const { signal } = new AbortController()
const revealing = (password: string | undefined) => () =>
  password === undefined ? Promise.reject(usageError('ROOT is not set')) : Promise.resolve(new Secret(password))

async function fileOf(password: string): Promise<Uint8Array> {
  const file = await declaredPassword({ cluster: of, reveal: revealing(password), signal })
  return file instanceof Secret ? file.reveal() : expect.fail()
}

const files: Record<string, Uint8Array> = { old: await fileOf('old'), new: await fileOf('new') }
const sumOf = (password: string): string => bytesContent(files[password] ?? expect.fail()).sha256

/** `answer`: the output of a script, by its text. */
function connection(
  kept: string | undefined,
  answer: (text: string) => string = () => '',
  log: string[] = [],
): Connection {
  const run: Host['run'] = (blocks, { what, stdoutTo }) => {
    log.push(what)
    if (kept !== undefined) stdoutTo?.(files[kept] ?? expect.fail())
    return Promise.resolve({
      blocks: blocks.map(({ text }) => ({ code: 0, stdout: answer(text) })),
      stderr: '',
      durationMs: 0,
    })
  }
  return { kind: 'connected', host: { name: 'node', run } as Host }
}

/** `inEtcd`: the password that the members accept, or `open` or `down`. */
function observedWith(kept: readonly (string | undefined)[], inEtcd: string): ObservedState {
  const login = inEtcd in files ? { login: { kind: 'accepted', sha256: sumOf(inEtcd) } as const } : {}
  const hosts = kept.map((password, index) => {
    const name = `node${index + 1}`
    const on = inEtcd === 'down' ? stopped(of, name) : host(of, name, { etcd: etcd(of, name, login) })
    const rights = { type: 'file', mode: 0o600, owner: 'root', group: 'root', size: 1, modifiedS: 0 } as const
    const entries = password === undefined ? [] : [[path, { ...rights, sha256: sumOf(password) }] as const]
    return [name, { ...on, files: new Map<string, ObservedFile>(entries) }] as const
  })
  return { hosts: new Map(hosts) }
}

const none = undefined
const store = { folder: mkdtempSync(join(tmpdir(), 'login-')), records: {} }
for (const password of ['old', 'new']) await addToHistory(store, 'root', new Secret(password))
const controller = { answered: {}, state: { openPki: () => Promise.resolve(store) } } as LoginSources

test.each([
  ['a new cluster gets the declared one', [none, none], 'down', 'new', ['new', 'new']],
  ['a changed one waits until etcd has it', ['old', 'old'], 'old', 'new', [none, none]],
  ['a changed one follows etcd', ['old', 'old'], 'new', 'new', ['new', 'new']],
  ['a stopped cluster keeps the only one that may work', ['old', none], 'down', 'new', [none, 'new']],
  ['a new host gets the one that works, not the declared one', ['old', none], 'old', 'new', [none, 'old']],
  ['a new host gets that of another host if none is at hand', ['old', none], 'old', none, [none, 'old']],
  ['without authentication, the declared one replaces it', ['old', 'old'], 'open', 'new', ['new', 'new']],
  ['without authentication, a replaced one does not come back', ['new', 'new'], 'open', 'old', [none, none]],
  ['a new host of a stopped cluster gets no replaced one', ['new', none], 'down', 'old', [none, 'new']],
])('the password on the hosts: %s', async (_, kept, inEtcd, declared, installed) => {
  const observed = observedWith(kept, inEtcd)
  const connections = new Map(kept.map((password, index) => [`node${index + 1}`, connection(password)]))
  const sources = {
    ...controller,
    cluster: of,
    connections,
    reveal: revealing(declared),
    signal,
    emit: () => expect.fail(),
  }
  const members = new Map(of.nodes.map((node) => [node.name, { node }]))
  const desired = { cluster: of, members, rootPassword: await desiredPassword(sources)(observed) }
  const sums = rootLogin
    .next(desired as unknown as DesiredState, observed)
    .map(({ script }) => script.files?.find((file) => file.path === path)?.content.sha256)
  expect(sums).toEqual(installed.map((password) => password && sumOf(password)))
})

test.each([
  ['accepted', 'old', ['probe']],
  ['wrong', 'new', ['probe', 'read the password of root', 'lend the password of root', 'probe']],
  ['missing', undefined, ['probe', 'read the password of root']],
])(
  'a probe whose login is %s, with the password %s at hand, costs these commands',
  async (kind, declared, commands) => {
    const log: string[] = []
    const ran: string[] = []
    const answer = (text: string): string => {
      ran.push(text)
      if (!text.endsWith('probe')) return ''
      return `#@ login ${text.startsWith('ed_loan=') ? 'accepted' : kind}\n`
    }
    const connections = new Map([['node1', connection(undefined, answer, log)]])
    const lending = passwordLender({ cluster: of, connections, reveal: revealing(declared), signal })(
      connections.get('node1')!,
    )
    const on = lending?.kind === 'connected' ? lending.host : expect.fail()
    const { blocks } = await on.run([{ text: 'change' }, { text: 'probe' }], { what: 'probe', signal, timeoutMs: 1000 })
    expect(log).toEqual(commands)
    expect(ran.filter((text) => text.endsWith('change'))).toHaveLength(1)
    expect(blocks[1]?.stdout).toContain(declared === undefined ? 'missing' : 'accepted')
  },
)
