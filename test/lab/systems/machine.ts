import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { packages } from '../base-image.ts'
import { lab, labHost, type NodeName } from '../hosts.ts'
import { fillContext } from '../image.ts'
import { killHost, labWipe } from '../lab.ts'
import { LabError, mustRun, run } from '../process.ts'
import { architecture as ownArchitecture } from '../releases/versions.ts'
import { sshOptions } from '../ssh.ts'
import { needProgram, rootTarball, type System } from './root-tarball.ts'

export interface Machine {
  /** Runs a script by SSH, and returns stdout. Throws if it fails. */
  output(script: string, user?: string): Promise<string>
  copy(files: readonly string[], to: string, user?: string): Promise<void>
  /** Ends the machine, and gives the host a container again. */
  end(): Promise<void>
}

const emulators = {
  amd64: { name: 'x86_64', debianPackage: 'qemu-system-x86', board: 'q35', cpu: 'Westmere', console: 'ttyS0' },
  arm64: { name: 'aarch64', debianPackage: 'qemu-system-arm', board: 'virt', cpu: 'cortex-a72', console: 'ttyAMA0' },
} as const

/**
 * Puts an emulated machine with its own kernel in the place of a host of the lab, with its address, users and keys.
 * `hasOwnTime`: its clock counts instructions, so that its programs meet their deadlines, but fall behind other hosts.
 */
export async function startMachine(host: NodeName, system: System, { hasOwnTime = false } = {}): Promise<Machine> {
  const { name, debianPackage } = emulators[system.architecture]
  await needProgram(`qemu-system-${name}`, debianPackage)
  const folder = mkdtempSync(join(tmpdir(), 'etcd-lab-machine-'))
  await makeDisk(host, system, folder)
  await killHost(host)
  const tap = `${lab.LAB_BRIDGE}${host}`
  await run('ip', ['link', 'delete', tap])
  await mustRun('ip', ['tuntap', 'add', tap, 'mode', 'tap'])
  await mustRun('ip', ['link', 'set', tap, 'master', lab.LAB_BRIDGE, 'up'])
  // The machine must not outlive a test that is killed.
  const command = ['--pdeathsig=KILL', `qemu-system-${name}`, ...hardwareOf(system, folder, tap)]
  // QEMU counts instructions only with one thread.
  command.push(...(hasOwnTime ? ['-icount', 'shift=0'] : ['-smp', '2']))
  const qemu = spawn('setpriv', command, { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] })
  const ended = once(qemu, 'close')
  const { address } = labHost(host)
  const machine: Machine = {
    output: (script, user = 'root') =>
      mustRun('ssh', [...sshOptions, '-o', 'ConnectTimeout=30', `${user}@${address}`, `set -e; ${script}`]),
    async copy(files, to, user = 'root') {
      await mustRun('scp', [...sshOptions, '-r', ...files, `${user}@${address}:${to}`])
    },
    async end() {
      qemu.kill('SIGKILL')
      await ended
      await run('ip', ['link', 'delete', tap])
      // Otherwise packets for the host go to the machine's MAC address for up to a minute.
      await run('ip', ['neighbour', 'flush', 'dev', lab.LAB_BRIDGE])
      rmSync(folder, { recursive: true })
      await labWipe(host)
    },
  }
  for (const untilMs = Date.now() + 600_000; qemu.exitCode === null && Date.now() < untilMs; await sleep(3000))
    if (/running|degraded/.test(await machine.output('systemctl is-system-running --wait || :').catch(() => '')))
      return machine
  const { stdout: screen } = await run('tail', ['-n', '40', join(folder, 'console')])
  await machine.end()
  throw new LabError(`the virtual machine did not start:\n${screen}`)
}

async function makeDisk(host: NodeName, system: System, folder: string): Promise<void> {
  const { architecture } = system
  if (architecture !== ownArchitecture) {
    await needProgram('arch-test', 'arch-test')
    if ((await run('arch-test', [architecture])).code !== 0)
      throw new LabError(
        `this machine runs no programs for ${architecture}: install qemu-user-static and binfmt-support, then run update-binfmts --enable`,
      )
  }
  // Node.js needs libatomic, on a machine that is a controller.
  const ofMachine = [`linux-image-cloud-${architecture}`, 'tiny-initramfs', 'udev', 'libpam-systemd', 'libatomic1']
  const tarball = await rootTarball({ ...system, packages: [...packages, ...ofMachine, ...system.packages] })
  const root = join(folder, 'root')
  mkdirSync(root)
  await mustRun('tar', ['-C', root, '--numeric-owner', '-xf', tarball])
  fillContext(join(root, 'etc/lab'))
  const env = { TMPDIR: undefined }
  await mustRun('chroot', [root, 'sh', '/etc/lab/setup.sh'], { env })
  const input = readFileSync(join(import.meta.dirname, 'machine-setup.sh'), 'utf8')
  await mustRun('chroot', [root, 'sh', '-s', host, labHost(host).address], { input, env })
  await mustRun('mkfs.ext4', ['-q', '-d', root, join(folder, 'disk'), '12G'])
}

/** Debian's kernel for clouds has NVMe and ext4 built in, so it needs no initrd. */
function hardwareOf({ architecture }: System, folder: string, tap: string): string[] {
  const { board, cpu, console } = emulators[architecture]
  const [kernel = ''] = globSync(join(folder, 'root/boot/vmlinuz-*'))
  return [
    ['-machine', board, '-accel', 'tcg', '-cpu', cpu, '-m', '2G', '-nodefaults', '-display', 'none'],
    ['-kernel', kernel, '-append', `root=/dev/nvme0n1 rw rootwait console=${console} mitigations=off tsc=reliable`],
    ['-drive', 'file=disk,format=raw,if=none,id=disk,cache=unsafe', '-device', 'nvme,drive=disk,serial=lab'],
    ['-netdev', `tap,id=net,ifname=${tap},script=no,downscript=no`, '-device', 'virtio-net-pci,netdev=net,romfile='],
    ['-serial', 'file:console'],
  ].flat()
}
