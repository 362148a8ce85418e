import { labRelease } from '../../lab/releases/versions.ts'
/** The surroundings of a cluster. Each command must work with every pair of these values. */
export const factors = {
  members: ['1', '3', '5', '7'],
  etcd: ['3.3', '3.4', '3.5', '3.6', '3.7'],
  tls: ['mutual', 'server', 'off'],
  /** `deploy` has sudo without a password, and `ops` needs one. */
  login: ['root', 'deploy', 'ops'],
  reach: ['direct', 'bastion', 'no-forwarding'],
  /** With `IPv6`, SSH uses IPv4. With `IPv6-only`, the hosts have IPv4 only on loopback. */
  network: ['IPv4', 'IPv6', 'IPv6-only'],
  address: ['IP', 'DNS'],
  /** Of SSH, clients and peers. */
  ports: ['default', 'own'],
  /** With the names of the unit and its user. */
  paths: ['default', 'own'],
  sh: ['dash', 'bash'],
  /** The uutils come with sudo-rs and Debian 13. */
  utils: ['GNU', 'uutils'],
  ssh: ['ssh2', 'openssh'],
  auth: ['none', 'users'],
  state: ['local', 'shared'],
  backups: ['plain', 'journal'],
  /** Of the controller. */
  zone: ['UTC', 'Chatham'],
} as const

export type Cell = { readonly [Name in keyof typeof factors]: (typeof factors)[Name][number] }

/**
 * These get the whole life. The first four have each value, and all together have each pair. Few cells combine many
 * members with the uutils, OpenSSH or shared state, which are slow.
 */
export const lifeCells = cellsOf(`
  3 3.6 mutual deploy direct        IPv6      IP  own     own     dash GNU    ssh2    none  local  plain   Chatham
  5 3.7 server ops    bastion       IPv6-only IP  own     default bash GNU    ssh2    none  local  plain   Chatham
  1 3.4 off    root   direct        IPv6-only DNS own     own     dash uutils openssh users shared journal UTC
  3 3.5 server root   no-forwarding IPv4      IP  default default bash GNU    openssh none  shared plain   Chatham
  3 3.4 mutual ops    bastion       IPv6      IP  default default bash GNU    openssh none  local  plain   UTC
  3 3.7 off    deploy bastion       IPv6-only DNS default own     dash uutils ssh2    users local  journal Chatham
  1 3.6 off    ops    no-forwarding IPv6-only DNS own     default dash GNU    ssh2    users shared plain   UTC
  1 3.5 mutual ops    bastion       IPv6-only DNS own     own     bash uutils ssh2    users local  journal UTC
  1 3.7 off    ops    direct        IPv4      DNS default default bash uutils ssh2    none  shared plain   UTC
  5 3.6 mutual root   bastion       IPv4      DNS default own     bash GNU    ssh2    none  shared journal UTC
  5 3.4 server deploy no-forwarding IPv4      DNS own     own     dash uutils ssh2    users local  journal Chatham
  5 3.5 off    deploy direct        IPv6      IP  default default dash GNU    openssh none  shared journal UTC
  1 3.7 mutual root   no-forwarding IPv6      DNS default own     bash GNU    openssh none  local  plain   Chatham
  1 3.6 server deploy direct        IPv6      IP  default default bash uutils openssh users shared journal UTC
`)

/** These get only `up`. They add the pairs with seven members and with etcd 3.3, both of which the first has. */
export const shortCells = cellsOf(`
  7 3.3 server root   direct        IPv4      IP  default default dash GNU    ssh2    none  local  plain   UTC
  7 3.4 mutual deploy bastion       IPv6      DNS own     own     bash GNU    openssh none  shared plain   Chatham
  7 3.5 off    ops    no-forwarding IPv6-only IP  default own     dash uutils ssh2    none  local  journal UTC
  7 3.6 mutual root   direct        IPv6      IP  default default dash GNU    ssh2    users local  plain   UTC
  7 3.7 off    deploy direct        IPv4      IP  default default dash GNU    ssh2    none  local  plain   UTC
  1 3.3 mutual deploy bastion       IPv6      DNS own     own     bash uutils openssh users shared journal Chatham
  3 3.3 off    ops    no-forwarding IPv6-only IP  default default dash GNU    ssh2    none  local  plain   UTC
  5 3.3 mutual deploy direct        IPv4      IP  default default dash GNU    ssh2    none  local  plain   UTC
`)

export function nameOf(cell: Cell): string {
  return Object.entries(cell)
    .map(([factor, value]) => `${factor}=${value}`)
    .join(' ')
}

/** The release of a cell, and the one to which `upgrade` leads: the next series, or from the newest the previous one. */
export function releasesOf({ etcd }: Cell): { first: string; next: string } {
  const next = { '3.3': '3.4', '3.4': '3.5', '3.5': '3.6', '3.6': '3.7', '3.7': '3.6' } as const
  return { first: labRelease[etcd], next: labRelease[next[etcd]] }
}

function cellsOf(table: string): Cell[] {
  return table
    .trim()
    .split('\n')
    .map((line) => {
      const words = line.trim().split(/ +/)
      const entries = Object.entries<readonly string[]>(factors).map(([factor, values], column) => {
        if (!values.includes(words[column] ?? '')) throw new Error(`no valid value of ${factor} in: ${line}`)
        return [factor, words[column]]
      })
      return Object.fromEntries(entries) as Cell
    })
}
