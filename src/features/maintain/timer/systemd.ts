import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'

import { syncPath } from '#base/durable-files.ts'
import { DeployError } from '#base/errors.ts'
import { ownUser } from '#base/own-user.ts'
import { runProgram } from './programs.ts'

/** The units of one cluster in the systemd of the controller: that of the system for root, else the user's own. */
export interface Units {
  /** `--user`, or nothing. */
  scope: string[]
  name: string
  service: string
  timer: string
  /** The directory of the link that enables the timer. */
  enabledIn: string
  /** The user may put variables with secrets there. */
  secretsFile: string
  /** A directory for files that last until the next boot, and the one for such units. */
  runtime: string
  temporaryFolder: string
}

export function unitsOf(cluster: string): Units {
  const name = `etcd-deploy-maintain-${cluster.replaceAll(/[^\w.-]/g, '_')}`
  const isRoot = ownUser().uid === 0
  const config = isRoot ? '/etc' : join(homedir(), '.config')
  const runtime = isRoot ? '/run' : (process.env['XDG_RUNTIME_DIR'] ?? `/run/user/${ownUser().uid}`)
  const below = join('systemd', isRoot ? 'system' : 'user')
  const folder = join(config, below)
  return {
    scope: isRoot ? [] : ['--user'],
    name,
    service: join(folder, `${name}.service`),
    timer: join(folder, `${name}.timer`),
    enabledIn: join(folder, 'timers.target.wants'),
    secretsFile: join(config, 'etcd-deploy', `${name}.env`),
    runtime,
    temporaryFolder: join(runtime, below),
  }
}

/** Returns why this machine cannot run a timer, if so. With `mayChange`, lets the user's systemd run without login. */
export async function obstacleOf({ scope }: Units, { mayChange }: { mayChange: boolean }): Promise<string | undefined> {
  if (!existsSync('/run/systemd/system')) return 'this machine does not run systemd'
  if (scope.length === 0) return undefined
  const { username } = ownUser()
  const linger = `sudo loginctl enable-linger ${username}`
  if ((await runProgram(['systemctl', ...scope, 'show-environment'])).code !== 0)
    return `the systemd of ${username} does not answer (for a timer: ${linger}, and log in as this user)`
  if (!mayChange || existsSync(join(lingering, username))) return undefined
  if ((await runProgram(['loginctl', '--no-ask-password', 'enable-linger'])).code === 0) {
    for (const folder of [lingering, dirname(lingering)]) syncPath(folder)
    return undefined
  }
  return `the timers of ${username} would stop at the logout (for a timer: ${linger}, then the same command)`
}

const lingering = '/var/lib/systemd/linger'

export async function systemctl({ scope }: Units, ...args: string[]): Promise<void> {
  const words = ['systemctl', ...scope, ...args]
  const { code, stdout, stderr } = await runProgram(words)
  if (code === 0) return
  throw new DeployError({
    message: 'systemd on this machine has failed',
    tried: words.join(' '),
    answered: `${stdout}${stderr}`.trim(),
    next: 'fix this error, then run the same command again',
  })
}
