import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { folders } from '../folders.ts'
import { LabError, environment, mustRun, run, type Ran } from '../process.ts'
import { architecture } from '../releases/versions.ts'
import { needProgram, rootTarball } from './root-tarball.ts'

/** A new Debian with systemd and cgroup v2, and with its own network. It shares the kernel of this machine. */
export interface UserMachine {
  /** The machine's root directory, as this machine sees it. */
  root: string
  /** Runs a shell command in a login shell of the user. */
  run(command: string, user?: string): Promise<Ran>
  /** Like `run`, but throws if the command fails. Returns stdout. */
  output(command: string, user?: string): Promise<string>
  end(): Promise<void>
}

const withoutHardware = `systemctl mask systemd-firstboot systemd-sysctl systemd-modules-load systemd-binfmt systemd-remount-fs \
  systemd-pstore fstrim.timer e2scrub_all.timer e2scrub_reap apt-daily.timer apt-daily-upgrade.timer getty.target console-getty
: >/etc/machine-id`

/** Needs root on Debian. The first start with these packages takes some minutes. */
export async function startUserMachine(suite: string, packages: readonly string[]): Promise<UserMachine> {
  await needProgram('slirp4netns', 'slirp4netns')
  const all = ['systemd', 'systemd-sysv', 'dbus', 'ca-certificates', 'procps', ...packages]
  const tarball = await rootTarball({ suite, architecture, packages: all, script: withoutHardware })
  // A fixed name, so that the next start deletes what a killed run has left.
  const root = join(folders.base, `machine-${suite}`)
  await rm(root, { recursive: true, force: true })
  mkdirSync(root)
  await mustRun('tar', ['-C', root, '--numeric-owner', '-xpf', tarball])
  await copyNetworkSettings(root)

  const hierarchy = existsSync('/sys/fs/cgroup/unified') ? '/sys/fs/cgroup/unified' : '/sys/fs/cgroup'
  const cgroup = join(hierarchy, `etcd-deploy-machine-${randomUUID()}`)
  mkdirSync(cgroup)
  const inCgroup = (path: string): string[] => ['-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', path]
  const namespaces = ['--mount', '--pid', '--cgroup', '--uts', '--ipc', '--net']
  const boot = ['unshare', ...namespaces, '--fork', '--kill-child', 'sh', join(import.meta.dirname, 'user-machine.sh')]
  const unshare = spawn('sh', [...inCgroup(cgroup), ...boot, root], {
    env: environment,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const ended = once(unshare, 'exit')
  const end = async (): Promise<void> => {
    writeFileSync(join(cgroup, 'cgroup.kill'), '1')
    await ended
    await until('end', () => readFileSync(join(cgroup, 'cgroup.events'), 'utf8').includes('populated 0'))
    await mustRun('find', [cgroup, '-depth', '-type', 'd', '-delete'])
    await rm(root, { recursive: true, force: true })
  }

  try {
    // systemd creates this cgroup for its services. A command from outside needs one of its own below it.
    await until('start', () => existsSync(join(cgroup, 'system.slice')))
    const [init = ''] = readFileSync(`/proc/${unshare.pid}/task/${unshare.pid}/children`, 'utf8').split(' ')
    const commands = join(cgroup, 'commands')
    mkdirSync(commands)
    // It forwards the machine's connections without a change of this machine's firewall, and ends with the cgroup.
    const network = ['slirp4netns', '--configure', '--mtu=65520', '--disable-host-loopback', init, 'tap0']
    spawn('sh', [...inCgroup(commands), ...network], { env: environment, stdio: 'ignore' })

    const login = [
      ...inCgroup(commands),
      'nsenter',
      '--target',
      init,
      '--all',
      'env',
      '-i',
      '/usr/sbin/runuser',
      '--login',
    ]
    const enter = (command: string, user = 'root'): string[] => [...login, user, '-c', command]
    const machine: UserMachine = {
      root,
      run: (command, user) => run('sh', enter(command, user)),
      output: (command, user) => mustRun('sh', enter(command, user)),
      end,
    }
    const isReady = 'grep -q tap0 /proc/net/route && systemctl is-active multi-user.target'
    await until('start', async () => (await machine.run(isReady)).code === 0)
    return machine
  } catch (error) {
    await end()
    throw error
  }
}

/** This machine may reach its registries only with its own certificates and its settings for apt. */
async function copyNetworkSettings(root: string): Promise<void> {
  const certificates = '/usr/local/share/ca-certificates'
  if (existsSync(certificates)) await cp(certificates, join(root, certificates), { recursive: true })
  await mustRun('chroot', [root, 'update-ca-certificates'], { env: { TMPDIR: '/tmp' } })
  writeFileSync(join(root, 'etc/profile.d/ca.sh'), 'export NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt\n')
  const ofApt = ['Acquire::http', 'Acquire::https', 'Acquire::Check-Date', 'Acquire::Check-Valid-Until']
  writeFileSync(join(root, 'etc/apt/apt.conf.d/99machine'), await mustRun('apt-config', ['dump', ...ofApt]))
  await rm(join(root, 'etc/resolv.conf'), { force: true })
  // slirp4netns passes questions for this address on to the resolver of this machine.
  writeFileSync(join(root, 'etc/resolv.conf'), 'nameserver 10.0.2.3\n')
  writeFileSync(join(root, 'etc/hosts'), '127.0.0.1 localhost laptop\n')
  writeFileSync(join(root, 'etc/hostname'), 'laptop\n')
}

async function until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = Date.now() + 120_000
  while (!(await isDone())) {
    if (Date.now() > deadline) throw new LabError(`the user's machine did not ${what} within two minutes`)
    await sleep(200)
  }
}
