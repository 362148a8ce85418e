import { quote } from '#base/quote.ts'
import { debianMissing } from '../../lab/debian.ts'
import { allHosts, hostOutput, labHost, labReset, nodes, type HostName } from '../../lab/lab.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { releasesOf, type Cell } from './cells.ts'
import { dnsNameOf, ipOf, portsOf, sshHostOf } from './places.ts'

/** Returns why this machine cannot provide the surroundings of a cell. */
export async function whyImpossible(cell: Cell): Promise<string | undefined> {
  const [missing] = (await prepareReleases(undefined, Object.values(releasesOf(cell)))).skipped
  if (missing !== undefined) return `etcd ${missing.version}: ${missing.reason}`
  if (cell.utils === 'uutils' && process.getuid?.() !== 0) return 'the image with the uutils needs root'
  return cell.utils === 'uutils' || cell.address === 'DNS' ? debianMissing() : undefined
}

/** Creates these hosts again, with the system, the network and the sshd of the cell. */
export async function newHosts(cell: Cell, hosts: readonly HostName[]): Promise<void> {
  await labReset([...hosts], cell.utils === 'uutils' ? { suite: 'uutils' } : {})
  await Promise.all(
    hosts.map((host) => {
      const parts = [system(cell), network(cell, host), host === 'bastion' ? [] : sshd(cell)]
      return hostOutput(host, ['set -e', ...parts.flat()].join('\n'))
    }),
  )
}

/** The hosts file of the hosts and the controller. */
export function hostsFile(cell: Cell): string {
  const lines = [
    '127.0.0.1 localhost',
    ...allHosts.map((host) => `${ipOf(cell, host)} ${dnsNameOf(host, 'first')} ${host}`),
    ...nodes.map((host) => `${ipOf(cell, host, 'second')} ${dnsNameOf(host, 'second')}`),
  ]
  return `${lines.join('\n')}\n`
}

/** With the usual programs, a cell would pass without proving anything. So each is checked. */
function system({ sh, utils }: Cell): string[] {
  const programs = 'date dd head stat sync timeout'
  return [
    ...(sh === 'bash'
      ? ['ln -s bash /usr/bin/sh.new; mv /usr/bin/sh.new /usr/bin/sh', `sh -c 'test -n "$BASH_VERSION"'`]
      : []),
    ...(utils === 'uutils'
      ? [`for each in ${programs}; do $each --version | grep -q uutils; done`, 'sudo --version 2>&1 | grep -q sudo-rs']
      : []),
  ]
}

function network(cell: Cell, host: HostName): string[] {
  const second = ipOf(cell, host, 'second')
  // A host does not connect from a deprecated address.
  const prefix = cell.network === 'IPv4' ? '24' : '64 nodad preferred_lft 0'
  return [
    `printf %s ${quote(hostsFile(cell))} >/etc/hosts`,
    ...(host === 'bastion' ? [] : [`ip addr add ${second}/${prefix} dev eth0`]),
    ...(cell.network === 'IPv6-only' ? ['ip -4 addr flush dev eth0'] : []),
  ]
}

/** Replaces what the lab has made special about node6 and node7. */
function sshd(cell: Cell): string[] {
  const port = portsOf(cell).ssh
  const settings = `Port ${port}\nAllowTcpForwarding ${cell.reach === 'no-forwarding' ? 'no' : 'yes'}\n`
  const bastion = { iptables: labHost('bastion').address, ip6tables: labHost('bastion').address6 }
  return [
    ...Object.entries(bastion).flatMap(([tables, address]) => [
      `${tables} -w -F INPUT`,
      ...(cell.reach === 'bastion' ? [`${tables} -w -A INPUT -p tcp --dport ${port} ! -s ${address} -j DROP`] : []),
    ]),
    'rm -f /etc/ssh/sshd_config.d/no-forwarding.conf',
    `printf %s ${quote(settings)} >/etc/ssh/sshd_config.d/matrix.conf`,
    'systemctl restart ssh',
  ]
}

/** The bastion keeps port 22. */
export function jumpOf(cell: Cell): string | undefined {
  const host = sshHostOf(cell, 'bastion')
  return cell.reach === 'bastion' ? `${cell.login}@${host.includes(':') ? `[${host}]` : host}` : undefined
}
