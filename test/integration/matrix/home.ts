import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

import { allHosts, stateFiles } from '../../lab/lab.ts'
import { unpackedPackages } from '../../lab/releases/unpacked.ts'
import type { Cell } from './cells.ts'
import { hostsFile, jumpOf } from './hosts.ts'
import { addressOf, portsOf, sshHostOf } from './places.ts'

export const secrets = {
  ROOT_PASSWORD: 'of root: "$x" & co',
  APP_PASSWORD: 'of-the-app-71',
  ETCD_STATE_PASSPHRASE: 'quartz-lantern-voyage-93-pickle-orbit-meadow',
}

export const timeZones = { UTC: 'UTC', Chatham: 'Pacific/Chatham' }

/** Creates the home directory of the person at the controller. Returns the environment of this person's commands. */
export async function newHome(cell: Cell, home: string): Promise<Record<string, string | undefined>> {
  mkdirSync(join(home, '.ssh'), { recursive: true })
  writeFileSync(join(home, '.ssh/known_hosts'), knownHosts(cell))
  writeFileSync(join(home, '.ssh/config'), sshConfig(cell))
  return {
    ...secrets,
    HOME: home,
    SSH_AUTH_SOCK: undefined,
    TZ: timeZones[cell.zone],
    XDG_CACHE_HOME: process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
    ...(cell.address === 'DNS' ? await resolverOf(cell, home) : {}),
  }
}

/** The second addresses are missing, as a new address is in nobody's known_hosts. */
function knownHosts(cell: Cell): string {
  const lines = readFileSync(stateFiles.knownHosts, 'utf8').split('\n')
  return allHosts
    .map((host, index) => {
      const port = host === 'bastion' ? 22 : portsOf(cell).ssh
      const names = [...new Set([sshHostOf(cell, host), addressOf(cell, host)])]
      return `${lines[index]?.replace(/^\S+/, names.map((name) => (port === 22 ? name : `[${name}]:${port}`)).join(','))}\n`
    })
    .join('')
}

/** Commands without an inventory have no other source of the port and the jump host. */
function sshConfig(cell: Cell): string {
  const jump = jumpOf(cell)
  const bastion = sshHostOf(cell, 'bastion')
  const hosts = `Host * !${bastion}\n  Port ${portsOf(cell).ssh}\n`
  if (jump === undefined) return hosts
  // OpenSSH passes no key of its command line on to a jump host.
  const key = cell.ssh === 'openssh' ? `Host ${bastion}\n  IdentityFile "${stateFiles.key}"\n` : ''
  return `${hosts}  ProxyJump ${jump}\n${key}`
}

/** nss_wrapper gives Node.js and ssh a hosts file of their own, so that the machine's stays as it is. */
async function resolverOf(cell: Cell, home: string): Promise<Record<string, string>> {
  const unpacked = await unpackedPackages('nss-wrapper', ['libnss-wrapper'])
  if ('reason' in unpacked) throw new Error(`nss_wrapper: ${unpacked.reason}`)
  const [library = ''] = globSync(join(unpacked.folder, '**/libnss_wrapper.so'))
  writeFileSync(join(home, 'hosts'), hostsFile(cell))
  return { LD_PRELOAD: library, NSS_WRAPPER_HOSTS: join(home, 'hosts') }
}
