import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { labHost, stateFiles, type NodeName } from '../test/lab/lab.ts'
import { startRelay, type Relay } from './relay.ts'
import { shape } from './shape.ts'
import { uplink } from './uplink.ts'

/** The connection settings for the hosts, which all tools share. */
export interface Ways {
  hosts: Host[]
  knownHosts: string
  /** The OpenSSH configuration, in which each host has its own name. */
  sshConfig: string
  /** Returns the bytes since the last call, or undefined without relays. */
  bytes(): { sent: number; received: number } | undefined
  close(): Promise<void>
}

export interface Host {
  name: NodeName
  /** The address for etcd's clients and peers. */
  address: string
  ssh: { host: string; port: number }
}

export interface Link {
  rttMs: number
  uplinkMbit?: number
  /** Only with a round-trip time. */
  downlinkMbit?: number
  /** etcd-deploy logs in with a sudo password, and sends the binaries from a directory. The scripts stay root. */
  withSudo?: true
}

/** Connects directly if the hosts are near, otherwise through relays. */
export async function openWays(names: readonly NodeName[], link: Link, folder: string): Promise<Ways> {
  const isDirect = link.rttMs === 0
  const restore = isDirect && link.uplinkMbit !== undefined ? await shape(link.uplinkMbit) : undefined
  const shared = {
    ...(link.uplinkMbit !== undefined && { uplink: uplink(link.uplinkMbit) }),
    ...(link.downlinkMbit !== undefined && { downlink: uplink(link.downlinkMbit) }),
  }
  const known = await readFile(stateFiles.knownHosts, 'utf8')
  const relays: Relay[] = []
  const hosts: Host[] = []
  const relayed: string[] = []
  for (const name of names) {
    const { address } = labHost(name)
    if (isDirect) hosts.push({ name, address, ssh: { host: address, port: 22 } })
    else {
      const relay = await startRelay({ address, port: 22 }, { rttMs: link.rttMs, ...shared })
      relays.push(relay)
      hosts.push({ name, address, ssh: { host: '127.0.0.1', port: relay.port } })
      const key = known.split('\n').find((line) => line.startsWith(`${name},`))
      relayed.push(`[127.0.0.1]:${relay.port} ${key?.split(' ').slice(1).join(' ')}\n`)
    }
  }
  const knownHosts = join(folder, 'known_hosts')
  await writeFile(knownHosts, known + relayed.join(''))
  const sshConfig = join(folder, 'ssh_config')
  await writeFile(sshConfig, configText(hosts, knownHosts))
  let before = { sent: 0, received: 0 }
  return {
    hosts,
    knownHosts,
    sshConfig,
    bytes() {
      if (isDirect) return undefined
      const total = {
        sent: relays.reduce((sum, { passed }) => sum + passed.sent, 0),
        received: relays.reduce((sum, { passed }) => sum + passed.received, 0),
      }
      const since = { sent: total.sent - before.sent, received: total.received - before.received }
      before = total
      return since
    },
    close: async () => {
      relays.forEach((relay) => relay.close())
      await restore?.()
    },
  }
}

function configText(hosts: readonly Host[], knownHosts: string): string {
  const each = hosts.map(({ name, ssh }) => `Host ${name}\n  HostName ${ssh.host}\n  Port ${ssh.port}\n`)
  return `${each.join('')}Host *
  User root
  IdentityFile ${stateFiles.key}
  IdentitiesOnly yes
  UserKnownHostsFile ${knownHosts}
  Ciphers aes128-gcm@openssh.com
`
}
