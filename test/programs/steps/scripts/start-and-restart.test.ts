import { execFileSync, spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, readFile, readdir, rename, symlink, truncate, writeFile } from 'node:fs/promises'
import { connect, createServer, type AddressInfo } from 'node:net'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'

import { startLearner } from '#features/members/add-steps.ts'
import { upgradeMember } from '#features/upgrade/steps.ts'
import type { FilePut } from '#host/host.ts'
import { restartMember, restartStuckMember, startMember } from '#steps/scripts/start-and-restart.ts'
import { until } from '../../../clock.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

/**
 * A fake host. systemctl keeps the PID of the member in a file, and each restart uses the next PID of `pids`. A start fails if the settings
 * contain `bad`. Reads with etcdctl fail for the first `slow` calls, and always over http if the PID is in `deaf`. Both log their calls. A
 * started member is ready after a `del` through the other members, which get no other request.
 */
const systemctl = `
echo "systemctl $*" >>"$HOST/calls"
case "$1" in
show)
  state=$(cat "$HOST/state")
  for word do case $word in
    ActiveState) echo "ActiveState=$state" ;;
    MainPID) echo "MainPID=$(cat "$HOST/pid")" ;;
    NRestarts) echo NRestarts=0 ;;
  esac; done ;;
start)
  sleep "$(cat "$HOST/queued-after")"
  if grep -q bad "$HOST/etcd.env"; then echo failed; else cat "$HOST/starts-as"; fi >"$HOST/state" ;;
restart)
  rm -f "$HOST/hangs"
  if grep -q bad "$HOST/etcd.env"; then echo failed >"$HOST/state"; echo 0 >"$HOST/pid"
  elif [ -e "$HOST/loads" ]; then echo activating >"$HOST/state"; echo 0 >"$HOST/pid"
  else
    echo active >"$HOST/state"; next=$(head -n 1 "$HOST/pids"); sed -i 1d "$HOST/pids"
    echo "\${next:-4000002}" >"$HOST/pid"
  fi ;;
esac`
const etcdctl = `
echo "etcdctl $*" >>"$HOST/calls"
left=$(cat "$HOST/slow")
case "$ETCDCTL_ENDPOINTS" in http:*) ! grep -qx "$(cat "$HOST/pid")" "$HOST/deaf" || exit 1 ;; esac
case "$*" in
*del*) [ -e "$HOST/loads" ] || [ "$ETCDCTL_ENDPOINTS" != http://10.0.0.2:2379,http://10.0.0.3:2379 ] || echo active >"$HOST/state" ;;
*get*) [ ! -e "$HOST/hangs" ] || exit 1; [ "$left" -eq 0 ] || { echo $((left - 1)) >"$HOST/slow"; exit 1; } ;;
esac`

let folder: string
let env: string
/** In seconds. Only a test that waits for the deadline shortens it. */
let deadline: string

beforeEach(async () => {
  folder = await temporaryFolder(onTestFinished)
  env = join(folder, 'etcd.env')
  deadline = '90'
  await mkdir(join(folder, 'bin'))
  const at = (text: string): string => `HOST=${folder}\n${text}`
  await putPrograms(join(folder, 'bin'), {
    systemctl: at(systemctl),
    etcdctl: at(etcdctl),
    journalctl: 'echo "the last words of etcd"',
  })
  for (const [name, text] of Object.entries({
    pid: '4000001',
    state: 'active',
    slow: '0',
    calls: '',
    pids: '',
    deaf: '',
    'queued-after': '0',
    'starts-as': 'activating',
  }))
    await writeFile(join(folder, name), `${text}\n`)
  await writeFile(env, 'former\n')
})

async function restart(settings: string, { transferee = '' } = {}) {
  return restartWith(settings, restartMember, [transferee])
}

async function restartWith(settings: string, text: string, first: string[], peers = '') {
  const bytes = Buffer.from(`${settings}\n`)
  const group = execFileSync('id', ['-gn']).toString().trim()
  const content = { kind: 'bytes' as const, bytes, sha256: createHash('sha256').update(bytes).digest('hex') }
  const file: FilePut = { path: env, content, mode: 0o640, owner: userInfo().username, group }
  const args = [...first, env, ...memberArguments(), peers]
  return withStates(await runHere({ text, args, files: [file] }, join(folder, 'bin')))
}

function memberArguments(): string[] {
  const access = ['etcd', join(folder, 'bin', 'etcdctl'), 'ca', 'cert', 'key', 'http://127.0.0.1:2379']
  return [deadline, join(folder, 'previous'), 'http://10.0.0.2:2379,http://10.0.0.3:2379', ...access]
}

function withStates<T extends { stdout: string }>(ran: T): T & { states: string[] } {
  const states = ran.stdout.split('\n').filter((line) => line.startsWith('state '))
  return { ...ran, states: states.map((line) => line.slice('state '.length)) }
}

async function start() {
  return withStates(await runHere({ text: startMember, args: memberArguments() }, join(folder, 'bin')))
}

async function calls(pattern: RegExp): Promise<string[]> {
  return (await readFile(join(folder, 'calls'), 'utf8')).split('\n').filter((call) => pattern.test(call))
}

describe.skipIf(process.platform !== 'linux')('a start', () => {
  test('waits until systemd has queued the job', async () => {
    await writeFile(join(folder, 'state'), 'inactive\n')
    await writeFile(join(folder, 'starts-as'), 'active\n')
    await writeFile(join(folder, 'queued-after'), '0.6\n')
    const { code, states } = await start()
    expect({ code, states }).toEqual({ code: 0, states: ['starting', 'healthy'] })
  })

  test('fails if the job of systemd has ended and the member does not run', async () => {
    await writeFile(join(folder, 'state'), 'inactive\n')
    await writeFile(join(folder, 'etcd.env'), 'bad\n')
    const { code, stdout } = await start()
    expect(code).toBe(1)
    expect(stdout).toMatch(/^#@ journal\nthe last words of etcd$/m)
  })
})

describe.skipIf(process.platform !== 'linux')('a restart', () => {
  test('ends once the new process answers a read, and deletes the backups', async () => {
    const { code, states } = await restart('wanted')
    expect({ code, states }).toEqual({ code: 0, states: ['stopping', 'healthy'] })
    expect(await readFile(env, 'utf8')).toBe('wanted\n')
    expect((await readdir(folder)).filter((name) => name.startsWith('previous'))).toEqual([])
  })

  test('ends the old process once it has closed its data, but no process whose files are unknown', async () => {
    await mkdir(join(folder, 'member'))
    await symlink('/bin/sh', join(folder, 'etcd'))
    const outcome = async (script: string): Promise<string> => {
      const member = spawn(join(folder, 'etcd'), ['-c', script], { cwd: folder, stdio: ['ignore', 'pipe', 'ignore'] })
      onTestFinished(() => void member.kill('SIGKILL'))
      await once(member.stdout, 'data')
      await writeFile(join(folder, 'pid'), `${member.pid}\n`)
      const ended = once(member, 'exit').then(([code, signal]) => `ended by ${signal ?? code}`)
      expect((await restart('wanted')).code).toBe(0)
      return Promise.race([ended, sleep(100, 'still runs')])
    }
    const closing = 'exec 5>member/db; echo; sleep 0.3; echo closed >closed; exec 5>&-; while :; do sleep 0.1; done'
    expect(await outcome(closing)).toBe('ended by SIGHUP')
    expect(await readFile(join(folder, 'closed'), 'utf8')).toBe('closed\n')
    expect(await outcome('echo; while :; do sleep 0.1; done')).toBe('still runs')
  })

  test('is a single job of systemd, so that a stop is always followed by a start', async () => {
    await restart('wanted')
    expect(await calls(/systemctl (stop|start|restart)/)).toEqual(['systemctl restart etcd.service'])
  })

  test('waits until a read succeeds, not only until the member runs', async () => {
    await writeFile(join(folder, 'slow'), '3\n')
    const { code, states } = await restart('wanted')
    expect({ code, states }).toEqual({ code: 0, states: ['stopping', 'running, not healthy yet', 'healthy'] })
  })

  test('first transfers the leadership to the given member', async () => {
    await restart('wanted', { transferee: 'b2' })
    const order = await calls(/move-leader|systemctl restart/)
    expect(order).toEqual([expect.stringMatching(/^etcdctl move-leader b2$/), 'systemctl restart etcd.service'])
  })

  test.for([
    ['31.2', '0.4', 'c3'],
    ['3.1', '0.04', 'b2'],
    ['31.2', '20', 'b2'],
    ['31.2', '', 'b2'],
  ])('with round trips of %s and %s ms to b2 and c3, %s gets the leadership', async ([first, second, chosen]) => {
    const ss = `case $* in *' [fd00::2]:2380') ms=${first} ;; *) ms=${second} ;; esac; echo "cubic rtt:40/1 \${ms:+minrtt:$ms}"`
    await putPrograms(join(folder, 'bin'), { ss })
    await restart('wanted', { transferee: 'b2=[fd00::2]:2380 c3=10.0.0.3:2380' })
    expect(await calls(/move-leader/)).toEqual([`etcdctl move-leader ${chosen}`])
  })

  test('transfers no leadership from a follower', async () => {
    await restart('wanted')
    expect(await calls(/move-leader/)).toEqual([])
  })
})

describe.skipIf(process.platform !== 'linux')('a restart of a member with http and https on one port', () => {
  const both = 'http://10.0.0.1:2379,http://127.0.0.1:2379,https://10.0.0.1:2379,https://127.0.0.1:2379'

  test('is repeated as long as the member answers only over https', async () => {
    const pids = [await processWith(both), await processWith(both), await processWith(both)]
    await writeFile(join(folder, 'pids'), pids.join('\n'))
    await writeFile(join(folder, 'deaf'), pids.slice(0, 2).join('\n'))
    const { code, states } = await restart('wanted')
    expect(code).toBe(0)
    expect(states).toContain('restarting again, as it does not answer over http')
    expect(states.at(-1)).toBe('healthy')
    expect(await calls(/systemctl restart/)).toHaveLength(3)
  })

  test('tests http only at addresses that also have https', async () => {
    const listens = 'https://10.0.0.1:2379,http://127.0.0.1:2379'
    const pid = await processWith(listens)
    await writeFile(join(folder, 'pids'), pid)
    const { code } = await restart('wanted')
    expect(code).toBe(0)
    expect(await calls(/systemctl restart/)).toHaveLength(1)
    expect(await calls(/etcdctl .*get/)).toHaveLength(1)
  })
})

describe.skipIf(process.platform !== 'linux')(
  'a starting member that is not ready until another entry is committed',
  () => {
    test('becomes ready after the others delete an empty range', async () => {
      const { code, states } = withStates(
        await runHere({ text: startMember, args: memberArguments() }, join(folder, 'bin')),
      )
      expect({ code, states }).toEqual({ code: 0, states: ['starting', 'waiting for peers', 'healthy'] })
      expect((await calls(/del/))[0]).toMatch(/ del --range (\S+) \1$/)
    })

    test('causes no delete request if there are no other members', async () => {
      deadline = '3'
      const [, previous = '', , ...access] = memberArguments()
      const { code } = await runHere(
        { text: startMember, args: [deadline, previous, '', ...access] },
        join(folder, 'bin'),
      )
      expect(code).toBe(1)
      expect(await calls(/del/)).toEqual([])
    })

    test('gets more time as a learner while its data grows', async () => {
      deadline = '3'
      const data = join(folder, 'data')
      await mkdir(join(data, 'member', 'snap'), { recursive: true })
      const pid = await processWith('', { ETCD_DATA_DIR: data })
      await writeFile(join(folder, 'pid'), pid)
      await putPrograms(join(folder, 'bin'), { etcdctl: 'exit 1' })
      await writeFile(join(folder, 'db'), randomBytes(2 ** 21))
      void until(async () => (await calls(/show/)).length > 3).then(() =>
        rename(join(folder, 'db'), join(data, 'member/snap/db')),
      )
      const began = performance.now()
      const { code, states } = withStates(
        await runHere({ text: startLearner, args: memberArguments() }, join(folder, 'bin')),
      )
      expect(code).toBe(1)
      expect(states.slice(0, 2)).toEqual(['starting', 'waiting for peers'])
      expect(states.slice(2)).toEqual(['receiving data: 2 MiB'])
      expect(performance.now() - began).toBeGreaterThan(4000)
    })
  },
)

describe.skipIf(process.platform !== 'linux')('a learner that is not ready', () => {
  test.each([
    { has: 'has installed a snapshot', files: ['db', '2-6.snap'], restarts: 1 },
    { has: 'has not installed its snapshot yet', files: ['db', '2-6.snap', '6.snap.db'], restarts: 0 },
    { has: 'has no snapshot', files: ['db'], restarts: 0 },
    { has: 'loads a large snapshot', files: ['db', '2-6.snap'], bytes: 2 ** 30, restarts: 0 },
  ])('and $has gets $restarts restarts', async ({ files, bytes, restarts }) => {
    const data = join(folder, 'data')
    await mkdir(join(data, 'member/snap'), { recursive: true })
    for (const file of files) await writeFile(join(data, 'member/snap', file), '')
    await truncate(join(data, 'member/snap/db'), bytes)
    await writeFile(join(folder, 'pid'), await processWith('', { ETCD_DATA_DIR: data }))
    await writeFile(join(folder, 'state'), 'activating')
    await writeFile(join(folder, 'queued-after'), restarts === 0 ? '1.5' : '10')
    const { code, states } = withStates(
      await runHere({ text: startLearner, args: memberArguments() }, join(folder, 'bin')),
    )
    expect([code, states.at(-1)]).toEqual([0, 'healthy'])
    expect(await calls(/systemctl restart/)).toHaveLength(restarts)
  })
})

/** Starts a process with these listen URLs in its environment. It does not really listen. */
async function processWith(listens: string, more: Record<string, string> = {}): Promise<string> {
  const env = { ...process.env, ETCD_LISTEN_CLIENT_URLS: listens, ...more }
  const child = spawn('sleep', ['600'], { env, stdio: 'ignore' })
  onTestFinished(() => void child.kill())
  await once(child, 'spawn')
  return String(child.pid)
}

describe.skipIf(process.platform !== 'linux')('a restart after which the member fails to start', () => {
  test('restores the previous files, starts the member again, and prints its journal', async () => {
    const { code, stdout, states } = await restart('bad')
    expect(code).toBe(1)
    expect(states).toEqual(['stopping', 'restoring the previous files', 'healthy'])
    expect(await readFile(env, 'utf8')).toBe('former\n')
    expect(stdout).toMatch(/^#@ journal\nthe last words of etcd$/m)
    expect(stdout).toMatch(/^#@ rolled-back healthy$/m)
    expect((await readdir(folder)).filter((name) => name.startsWith('previous'))).toEqual([])
  })

  test('waits for the member with its previous files also on systemd 219, which counts no restarts', async () => {
    deadline = '3'
    const at = (text: string): string => `HOST=${folder}\n${text}`
    // With the previous files, only the first read fails.
    const reads = `grep -q unwell "$HOST/etcd.env" && exit 1
[ -e "$HOST/asked" ] || { : >"$HOST/asked"; exit 1; }`
    await putPrograms(join(folder, 'bin'), {
      systemctl: at(systemctl.replace('echo NRestarts=0', ':')),
      etcdctl: at(reads),
    })
    await writeFile(join(folder, 'pids'), '4000002\n4000003\n')
    const { stdout } = await restart('unwell')
    expect(stdout).toMatch(/^#@ rolled-back healthy$/m)
  })

  test('deletes a file that did not exist before', async () => {
    env = join(folder, 'drop-in.env')
    await writeFile(join(folder, 'etcd.env'), 'bad\n')
    const { stdout } = await restart('new')
    expect(await readdir(folder)).not.toContain('drop-in.env')
    expect(stdout).toMatch(/^#@ rolled-back unhealthy$/m)
    // The backups stay, because the member is still unhealthy.
    expect(await readdir(folder)).toContain('previous')
  })

  test('restores the last working files, not those of an interrupted restart', async () => {
    await mkdir(join(folder, 'previous'))
    await writeFile(join(folder, 'previous', '1'), 'worked\n')
    await writeFile(join(folder, 'previous', 'list'), `1 ${env}\n`)
    await writeFile(env, 'interrupted, bad\n')
    const { stdout } = await restart('bad')
    expect(stdout).toMatch(/^#@ rolled-back healthy$/m)
    expect(await readFile(env, 'utf8')).toBe('worked\n')
  })

  test('ignores partly deleted backups of an earlier restart', async () => {
    await mkdir(join(folder, 'previous'))
    await writeFile(join(folder, 'previous', '1'), 'long gone\n')
    const { stdout } = await restart('bad')
    expect(stdout).toMatch(/^#@ rolled-back healthy$/m)
    expect(await readFile(env, 'utf8')).toBe('former\n')
  })

  test('restores its own files and those of an interrupted restart that replaced others', async () => {
    const other = join(folder, 'etcd')
    await mkdir(join(folder, 'previous'))
    await writeFile(join(folder, 'previous', '1'), 'worked\n')
    await writeFile(join(folder, 'previous', 'list'), `1 ${other}\n`)
    await writeFile(other, 'interrupted\n')
    const { stdout } = await restart('bad')
    expect(stdout).toMatch(/^#@ rolled-back healthy$/m)
    expect([await readFile(other, 'utf8'), await readFile(env, 'utf8')]).toEqual(['worked\n', 'former\n'])
  })
})

/** Opens a local port for a peer, optionally with a connection, and returns its address in the format of /proc/net/tcp. */
async function peer(name: string, isReached: boolean): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const socket = isReached ? connect(port, '127.0.0.1') : undefined
  if (socket !== undefined) await once(socket, 'connect')
  onTestFinished(() => {
    socket?.destroy()
    server.close()
  })
  return `${name}=0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`
}

describe.skipIf(process.platform !== 'linux')('a restart after which the member must reach its peers', () => {
  test('ends once the member is connected to each peer', async () => {
    const peers = `${await peer('node2', true)} ${await peer('node3', true)}`
    const { code, states } = await restartWith('wanted', restartMember, [''], peers)
    expect({ code, states }).toEqual({ code: 0, states: ['stopping', 'healthy'] })
  })

  test('fails and restores the previous files if the member is healthy but cannot connect to a peer', async () => {
    deadline = '3'
    const peers = `${await peer('node2', true)} ${await peer('node3', false)}`
    const { code, stdout, states } = await restartWith('wanted', restartMember, [''], peers)
    expect(code).toBe(1)
    expect(states.slice(0, 3)).toEqual([
      'stopping',
      'running, does not reach node3 yet',
      'restoring the previous files',
    ])
    expect(stdout).toMatch(/^#@ unreached node3$/m)
    expect(await readFile(env, 'utf8')).toBe('former\n')
  })
})

describe.skipIf(process.platform !== 'linux')('the last member with the old minor version, after its upgrade', () => {
  const upgrade = (settings: string) =>
    restartWith(settings, upgradeMember, ['yes', join(folder, 'next'), join(folder, 'sums'), ''])

  test('is not rolled back while it runs, because the previous release would refuse the cluster', async () => {
    deadline = '3'
    await writeFile(join(folder, 'slow'), '1000\n')
    const { code, states, stdout } = await upgrade('next')
    expect({ code, states }).toEqual({ code: 1, states: ['stopping', 'running, not healthy yet'] })
    expect(stdout).toMatch(/^#@ journal\nthe last words of etcd$/m)
    expect(await readFile(env, 'utf8')).toBe('next\n')
    const later = await start()
    expect(later.states.at(-1)).toBe('running, not healthy yet')
    expect(await readFile(env, 'utf8')).toBe('next\n')
  })

  test('gets the new release again if the previous one does not start either', async () => {
    await writeFile(env, 'bad for the former\n')
    const { stdout, states } = await upgrade('bad')
    expect(states.slice(1)).toEqual([
      'restoring the previous files',
      'the previous files fail too: restoring the new ones',
    ])
    expect(stdout).toMatch(/^#@ rolled-back not$/m)
    expect(await readFile(env, 'utf8')).toBe('bad\n')
  })

  test('is rolled back if it does not run', async () => {
    const { stdout } = await upgrade('bad')
    expect(stdout).toMatch(/^#@ rolled-back healthy$/m)
    expect(await readFile(env, 'utf8')).toBe('former\n')
  })
})

describe.skipIf(process.platform !== 'linux')('a member that still loads its data at the deadline', () => {
  test('keeps running with its new files', async () => {
    deadline = '3'
    await writeFile(join(folder, 'loads'), '')
    const { code, stdout, states } = await restart('wanted')
    expect(code).toBe(1)
    expect(stdout).toMatch(/^#@ still-loads$/m)
    expect(states).toEqual(['stopping', 'waiting for peers'])
    expect(await readFile(env, 'utf8')).toBe('wanted\n')
  })
})

describe.skipIf(process.platform !== 'linux')('a member that runs, but is not healthy', () => {
  const stuck = async (peers = '') =>
    withStates(await runHere({ text: restartStuckMember, args: [...memberArguments(), peers] }, join(folder, 'bin')))

  test('is not restarted if it only needs some seconds', async () => {
    await writeFile(join(folder, 'slow'), '1\n')
    expect(await stuck()).toMatchObject({ code: 0, states: ['running, not healthy yet', 'healthy'] })
    expect(await calls(/systemctl restart/)).toEqual([])
  })

  test('is restarted if it does not recover', async () => {
    await writeFile(join(folder, 'hangs'), '')
    expect(await stuck()).toMatchObject({
      code: 0,
      states: expect.arrayContaining(['restarting', 'healthy']) as string[],
    })
    expect(await calls(/systemctl restart/)).toHaveLength(1)
  })

  test('fails if it cannot connect to a peer after the restart either', async () => {
    deadline = '3'
    await writeFile(join(folder, 'hangs'), '')
    const { code, stdout } = await stuck(await peer('node2', false))
    expect(code).toBe(1)
    expect(stdout).toMatch(/^#@ unreached node2$/m)
  })
})
