import { otherAddress } from '../../lab/addresses.ts'
import { labHost, type HostName, type NodeName } from '../../lab/lab.ts'
import type { Cell } from './cells.ts'

/** Each host has two addresses with a name for each. `change-ip` leads to the second. */
export type Which = 'first' | 'second'

/** Returns what the inventory of a cell has as the address of this host. */
export function addressOf(cell: Cell, host: HostName, which: Which = 'first'): string {
  return cell.address === 'DNS' ? dnsNameOf(host, which) : ipOf(cell, host, which)
}

export function dnsNameOf(host: HostName, which: Which): string {
  return `${host}${which === 'first' ? '' : '-new'}.etcd.test`
}

export function ipOf({ network }: Cell, host: HostName, which: Which = 'first'): string {
  const { address, address6 } = labHost(host)
  if (network === 'IPv4') return which === 'first' ? address : otherAddress(host as NodeName)
  return which === 'first' ? address6 : address6.replace('::', '::1')
}

export function sshHostOf(cell: Cell, host: HostName): string {
  return cell.network === 'IPv6' ? labHost(host).address : addressOf(cell, host)
}

export function portsOf({ ports }: Cell): Record<'ssh' | 'client' | 'peer', number> {
  return ports === 'own' ? { ssh: 2222, client: 12379, peer: 12380 } : { ssh: 22, client: 2379, peer: 2380 }
}

/** Returns the paths and the names that the cluster of a cell has on its hosts. */
export function pathsOf({ paths }: Cell) {
  return paths === 'own'
    ? { bin: '/srv/programs', data: '/srv/etcd/data', unit: 'keystore', etcdctl: 'etcdctl-keystore', user: 'keystore' }
    : { bin: '/opt/etcd/bin', data: '/var/lib/etcd', unit: 'etcd', etcdctl: 'etcdctl', user: 'etcd' }
}
