// Needs Linux: other systems have no further loopback addresses, such as 127.0.0.2.
import { readFileSync } from 'node:fs'
import { mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { ConnectOptions } from '#host/connect.ts'
import { connectAll } from '#host/connect.ts'
import type { Connection, Host } from '#host/host.ts'
import type { SshTarget } from '#inventory/model.ts'
import { secretReader } from '#session/secrets.ts'
import { advanceWhen, stopClock } from '../../clock.ts'
import { hostKey, type HostKey, nobodyThere, silentHost, sshServer } from '../../unit/host/ssh-server.ts'

const ours = hostKey()
const strange = hostKey()
/** Longer than a test may take. */
const longMs = 600_000

let file: string
let questions: string[]
beforeEach(async () => {
  file = join(await mkdtemp(join(tmpdir(), 'places-')), 'known_hosts')
  questions = []
})

type Places = Record<string, SshTarget | readonly SshTarget[]>

async function connections(nodes: Places, more: Partial<ConnectOptions> = {}): Promise<Map<string, Connection>> {
  const ask = {
    secret: async (label: string) => {
      questions.push(label)
      return new Secret('sesame')
    },
    confirm: () => Promise.reject(new Error('not a flag')),
    typed: () => Promise.reject(new Error('not a flag')),
  }
  const found = await connectAll(new Map(Object.entries(nodes)), {
    concurrency: 10,
    signal: new AbortController().signal,
    timeoutMs: longMs,
    revealSecret: secretReader(ask),
    ...more,
  })
  onTestFinished(() => {
    for (const connection of found.values()) if (connection.kind === 'connected') connection.host.close()
  })
  return found
}

async function reached(places: SshTarget[], more: Partial<ConnectOptions> = {}): Promise<Host> {
  const node2 = (await connections({ node2: places }, more)).get('node2')
  if (node2?.kind !== 'connected') throw node2?.error ?? new Error('nothing came of it')
  return node2.host
}

async function failure(places: SshTarget[], more: Partial<ConnectOptions> = {}): Promise<Error> {
  const node2 = (await connections({ node2: places }, more)).get('node2')
  if (node2?.kind !== 'unreachable') throw new Error('the login succeeded')
  return node2.error
}

/** Writes these keys for these addresses to known_hosts. */
async function known(...keys: [SshTarget, HostKey][]): Promise<void> {
  await writeFile(file, keys.map(([target, key]) => knownLine(target, key)).join(''))
}

function knownLine({ host, port }: SshTarget, key: HostKey): string {
  return `[${host}]:${port} ${key.public.split(' ').slice(0, 2).join(' ')}\n`
}

function where({ user, host, port }: SshTarget): string {
  return `${user}@${host}:${port}`
}

const withFile = (target: SshTarget): SshTarget => ({ ...target, knownHosts: [file] })
const yes = async (): Promise<boolean> => true

describe('a host with two possible addresses', () => {
  it.each([
    ['refuses connections', async () => ({ target: await nobodyThere(), open: () => 0 })],
    ['does not answer', () => silentHost()],
  ])('is reached at the second address if the first one %s, without waiting for the timeout', async (_, first) => {
    const dead = await first()
    const alive = await sshServer({ key: ours, address: '127.0.0.2' })
    const host = await reached([dead.target, alive.target], { confirmHostKey: yes })
    expect(host.target).toBe(where(alive.target))
    await expect.poll(dead.open).toBe(0)
  })

  it('uses the first address even if it is slightly slower, and closes the other connection', async () => {
    stopClock({ sleeps: true })
    const slow = await sshServer({ key: ours, loginMs: 300 })
    const quick = await sshServer({ key: ours, address: '127.0.0.2' })
    const host = await reached([slow.target, quick.target], { confirmHostKey: yes })
    expect(host.target).toBe(where(slow.target))
    expect(quick.seen()).toBe(1)
    await expect.poll(quick.open).toBe(0)
    expect(slow.open()).toBe(1)
  })

  it('asks for the password only once', async () => {
    const places = [await sshServer({ key: ours, loginMs: 200 }), await sshServer({ key: ours, address: '127.0.0.2' })]
    await reached(
      places.map(({ target }) => target),
      { confirmHostKey: yes },
    )
    expect(questions).toEqual(['SSH password'])
  })

  it('is contacted once if both names lead to the same address', async () => {
    const only = await sshServer({ key: ours })
    await reached([only.target, { ...only.target, defaulted: ['port'] }], { confirmHostKey: yes })
    expect(only.seen()).toBe(1)
  })

  it('fails with the reasons of both addresses if neither works', async () => {
    const refusing = await nobodyThere()
    const { target: silent, seen } = await silentHost('127.0.0.2')
    stopClock()
    void advanceWhen(() => seen() === 1, 400)
    expect(await failure([refusing, silent], { timeoutMs: 400 })).toMatchObject({
      host: 'node2',
      exitCode: 1,
      message: 'cannot be reached at any of its addresses: 127.0.0.1, 127.0.0.2',
      tried: `SSH to root@127.0.0.1, port ${refusing.port} and root@127.0.0.2, port ${silent.port}`,
      answered: [
        `root@127.0.0.1, port ${refusing.port}: the connection to 127.0.0.1, port ${refusing.port} was refused: by a firewall or its rate limit, or because no sshd listens there (ECONNREFUSED)`,
        `root@127.0.0.2, port ${silent.port}: no answer within 0.4 s from 127.0.0.2, port ${silent.port}`,
      ].join('\n'),
      next: ['ufw limit', 'ufw insert', 'sshd runs', 'firewall'].map((words) => expect.stringContaining(words)),
    })
  })

  it('does not delay the end of an interrupted run', async () => {
    const interruption = new AbortController()
    const places = [await silentHost(), await silentHost('127.0.0.2')]
    const connecting = connections({ node2: places.map(({ target }) => target) }, { signal: interruption.signal })
    setTimeout(() => interruption.abort(new DeployError({ message: 'enough', exitCode: 130 })), 50)
    await expect(connecting).rejects.toMatchObject({ message: 'enough', exitCode: 130 })
    await expect.poll(() => places.map(({ open }) => open())).toEqual([0, 0])
  })
})

describe('the key of such a host', () => {
  it('is trusted at the new address if it is known for the old one, and then saved for both', async () => {
    const old = withFile(await nobodyThere('127.0.0.2'))
    const fresh = withFile((await sshServer({ key: ours })).target)
    await known([old, ours])
    await reached([fresh, old])
    expect(readFileSync(file, 'utf8')).toBe(knownLine(old, ours) + knownLine(fresh, ours))
    await reached([fresh])
  })

  it('is saved for the new address even if the old one answers faster', async () => {
    stopClock({ sleeps: true })
    const old = withFile((await sshServer({ key: ours, address: '127.0.0.2' })).target)
    const fresh = withFile((await sshServer({ key: ours, silentMs: 700 })).target)
    await known([old, ours])
    await reached([old, fresh])
    expect(readFileSync(file, 'utf8')).toBe(knownLine(old, ours) + knownLine(fresh, ours))
  })

  it('is shown to the user only once if it is unknown and both addresses have it', async () => {
    stopClock({ sleeps: true })
    const places = [
      withFile((await sshServer({ key: ours, loginMs: 300 })).target),
      withFile((await sshServer({ key: ours, address: '127.0.0.2', loginMs: 300 })).target),
    ]
    const asked: string[] = []
    await reached(places, { confirmHostKey: async (host) => asked.push(host) > 0 })
    expect(asked).toEqual(['127.0.0.1'])
    expect(readFileSync(file, 'utf8').split('\n').toSorted()).toEqual(
      ['', ...places.map((place) => knownLine(place, ours).trimEnd())].toSorted(),
    )
  })

  it('is also shown only once if the user declines it', async () => {
    const places = [await sshServer({ key: ours }), await sshServer({ key: ours, address: '127.0.0.2' })]
    let asked = 0
    const error = await failure(
      places.map(({ target }) => target),
      { confirmHostKey: async () => ++asked < 0 },
    )
    expect(error).toMatchObject({ exitCode: 3, message: expect.stringContaining('not known') })
    expect(asked).toBe(1)
  })

  it('is the one of the preferred address, even if another host answers faster with its key', async () => {
    stopClock({ sleeps: true })
    const right = withFile((await sshServer({ key: ours, silentMs: 300 })).target)
    const wrong = withFile((await sshServer({ key: strange, address: '127.0.0.2' })).target)
    const asked: string[] = []
    const host = await reached([right, wrong], { confirmHostKey: async (name) => asked.push(name) > 0 })
    expect(host.target).toBe(where(right))
    expect(asked).toEqual(['127.0.0.1'])
    expect(readFileSync(file, 'utf8')).toBe(knownLine(right, ours))
  })

  it('may differ at one address if the host answers at the other', async () => {
    const old = withFile((await sshServer({ key: ours, address: '127.0.0.2' })).target)
    const fresh = withFile((await sshServer({ key: strange })).target)
    await known([old, ours])
    expect((await reached([fresh, old])).target).toBe(where(old))
    expect(readFileSync(file, 'utf8')).toBe(knownLine(old, ours))
  })

  it('causes the reported error if it differs, even if the other address does not answer', async () => {
    const old = withFile((await silentHost('127.0.0.2')).target)
    const { target, seen, open } = await sshServer({ key: strange })
    const fresh = withFile(target)
    await known([old, ours])
    stopClock()
    for (const places of [
      [fresh, old],
      [old, fresh],
    ]) {
      const before = seen()
      void advanceWhen(() => seen() > before && open() === 0, 500)
      expect(await failure(places, { timeoutMs: 500 })).toMatchObject({
        exitCode: 3,
        message: `the host that answers at [127.0.0.1]:${fresh.port} is not node2: it has another host key`,
        answered: expect.stringMatching(
          new RegExp(`known_hosts:1 holds [^]* port ${old.port}: no answer within 0.5 s from .*$`),
        ),
      })
    }
    expect(questions).toEqual([])
  })
})

describe('behind a jump host', () => {
  it('one address can be behind a jump host and the other not', async () => {
    const jump = await sshServer({ key: strange })
    const behind = await sshServer({ key: ours, address: '127.0.0.2' })
    const through = { ...behind.target, jump: [jump.target] }
    const host = await reached([await nobodyThere(), through], { confirmHostKey: yes })
    expect(host.target).toBe(where(through))
    expect(jump.seen()).toBe(1)
    host.close()
    await expect.poll(jump.open).toBe(0)
  })

  it('the connection to the jump host is closed if the other address is used', async () => {
    stopClock({ sleeps: true })
    const jump = await sshServer({ key: strange, address: '127.0.0.3' })
    const behind = await sshServer({ key: ours, address: '127.0.0.2' })
    const slow = await sshServer({ key: ours, silentMs: 600 })
    await known([behind.target, ours])
    const through = { ...withFile(behind.target), jump: [jump.target] }
    const host = await reached([withFile(slow.target), through], { confirmHostKey: yes })
    expect(behind.seen()).toBe(1)
    expect(host.target).toBe(where(slow.target))
    await expect.poll(() => [behind.open(), jump.open()]).toEqual([0, 0])
  })

  it('a jump host that does not answer is not waited for', async () => {
    const jump = await silentHost()
    const behind = { ...(await nobodyThere()), jump: [jump.target] }
    const alive = await sshServer({ key: ours, address: '127.0.0.2' })
    expect((await reached([behind, alive.target], { confirmHostKey: yes })).target).toBe(where(alive.target))
    await expect.poll(jump.open).toBe(0)
  })

  it('the jump host stays connected while another host needs it', async () => {
    const jump = await sshServer({ key: strange, loginMs: 400 })
    const direct = await sshServer({ key: ours })
    const other = await sshServer({ key: hostKey(), address: '127.0.0.2' })
    const through = (target: SshTarget): SshTarget => ({ ...target, jump: [jump.target] })
    const found = await connections(
      { node2: [direct.target, through(direct.target)], node3: through(other.target) },
      { confirmHostKey: yes },
    )
    expect([...found.values()].map(({ kind }) => kind)).toEqual(['connected', 'connected'])
    expect(jump.seen()).toBe(1)
  })
})
