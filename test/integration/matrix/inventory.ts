import type { Inventory, NodeOptions } from '#inventory/define.ts'
import { nodes, type NodeName } from '../../lab/lab.ts'
import { newSite, type Site } from '../support/site.ts'
import { releasesOf, type Cell } from './cells.ts'
import { jumpOf } from './hosts.ts'
import { addressOf, pathsOf, portsOf, sshHostOf } from './places.ts'

/** Where node1 gets the certificate of the client `app`. */
export const appFiles = '/etc/app'

export function membersOf(cell: Cell): NodeName[] {
  return nodes.slice(0, Number(cell.members))
}

/** Creates the directory of a controller with the inventory of a cell. */
export async function cellSite(cell: Cell): Promise<Site> {
  const site = await newSite({ nodes: [], user: cell.login, version: releasesOf(cell).first })
  const { knownHosts: _, ...ssh } = site.inventory.ssh ?? {}
  const { bin, data, unit, user } = pathsOf(cell)
  site.edit({
    nodes: Object.fromEntries(membersOf(cell).map((host) => [host, nodeOf(cell, host)])),
    ssh: { ...ssh, transport: cell.ssh, port: portsOf(cell).ssh, jump: jumpOf(cell) ?? false },
    tls: { mode: cell.tls, ...(cell.tls !== 'off' && { clients: appClient }) },
    settings: { 'quota-backend-bytes': '2GiB' },
    backup: { every: '6h', ...(cell.backups === 'journal' && { journal: '1m' }) },
    ...(cell.paths === 'own' && {
      paths: { bin, data, config: '/etc/keystore', wal: '/srv/wal/keystore' },
      service: { name: unit, user, group: user },
    }),
    ...(cell.auth === 'users' && { auth: authOf(cell) }),
    ...(cell.state === 'shared' && { state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } } }),
  })
  return site
}

export const appClient = { app: { cn: 'app', deliver: { to: ['node1'], directory: appFiles } } }

export function nodeOf(cell: Cell, host: NodeName): NodeOptions {
  const { client, peer } = portsOf(cell)
  return {
    address: addressOf(cell, host),
    ...(cell.ports === 'own' && { client: { port: client }, peer: { port: peer } }),
    ...(cell.network === 'IPv6' && { ssh: { host: sshHostOf(cell, host) } }),
  }
}

/** With mutual TLS, certificates are the logins. */
export function authOf({ tls }: Cell): NonNullable<Inventory['auth']> {
  const roles = { app: { readWrite: ['/app/'] } }
  if (tls === 'mutual') return { roles, users: { app: { roles: ['app'] } } }
  const users = { app: { roles: ['app'], password: { env: 'APP_PASSWORD' } } }
  return { root: { password: { env: 'ROOT_PASSWORD' } }, roles, users }
}
