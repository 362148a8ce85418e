// Takes the nodes from a group of an Ansible inventory. Copy this file into your Ansible project, set `source` and
// `group`, and check the result with `etcd-deploy inventory`. Every controller needs `ansible-inventory` and that project.
// To add, remove or move a member, edit Ansible's inventory yourself: commands only print the change.
import { spawnSync } from 'node:child_process'

import { defineInventory, type NodeOptions } from 'etcd-deploy'

const source = 'hosts.ini'
const group = 'etcd'

const { _meta: meta, ...groups } = readAnsible()

export default defineInventory({
  cluster: 'prod',
  version: '3.6.18',
  nodes: readNodes(),
  // Ansible's keys, passwords and jump hosts, and the logins in ansible.cfg, are not read: set them here.
  ssh: { user: 'deploy' },
})

function readNodes(): Record<string, NodeOptions> {
  const nodes = new Map<string, NodeOptions>()
  for (const host of new Set(hostsOf(group))) {
    // Running members must keep their names. Set etcd_member_name if kubespray has numbered them (etcd1, etcd2), or if
    // Autobase has named them after their machines.
    const name = variable(host, 'etcd_member_name') ?? host
    if (nodes.has(name)) throw new Error(`two hosts in ${source} are the member ${name}: correct etcd_member_name`)
    nodes.set(name, nodeOf(host))
  }
  if (nodes.size > 0) return Object.fromEntries(nodes)
  throw new Error(`${source} has no hosts in a group ${group}: set group to one of ${Object.keys(groups).join(', ')}`)
}

function nodeOf(host: string): NodeOptions {
  const login = (key: string) => variable(host, `ansible_ssh_${key}`) ?? variable(host, `ansible_${key}`)
  const [sshHost, port, user] = [login('host') ?? host, login('port'), login('user')]
  // A member listens on kubespray's `ip` or Autobase's `bind_address`. Behind NAT, the others reach it at `access_ip`.
  const listen = variable(host, 'ip') ?? variable(host, 'etcd_bind_address') ?? variable(host, 'bind_address')
  const address = variable(host, 'access_ip') ?? listen ?? sshHost
  return {
    address,
    ...(listen && listen !== address && { peer: { listen }, client: { listen } }),
    ssh: { ...(sshHost !== address && { host: sshHost }), ...(port && { port: Number(port) }), ...(user && { user }) },
  }
}

function hostsOf(name: string): string[] {
  const { hosts = [], children = [] } = groups[name] ?? {}
  return [...hosts, ...children.flatMap(hostsOf)]
}

function variable(host: string, name: string): string | undefined {
  const value = meta.hostvars[host]?.[name] ?? ''
  if (typeof value === 'number') return String(value)
  if (typeof value === 'string' && !/\{[{%]/.test(value)) return value || undefined
  throw new Error(
    `${name} of ${host} is no plain value, and ansible-inventory resolves neither templates nor !vault: write the value itself`,
  )
}

type Listing = Record<string, { hosts?: string[]; children?: string[] }> & {
  _meta: { hostvars: Record<string, Record<string, unknown>> }
}

function readAnsible(): Listing {
  // Without --output, Ansible 2.22 masks the values of encrypted files. The pipe keeps them off the disk.
  const list = 'ansible-inventory --inventory "$1" --list --output /dev/stdout | cat'
  const { error, status, stdout, stderr } = spawnSync('bash', ['-o', 'pipefail', '-c', list, 'bash', source], {
    cwd: import.meta.dirname,
    // Otherwise Ansible only warns of a source that it cannot read, and leaves out its hosts.
    env: { ...process.env, ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED: 'true' },
    encoding: 'utf8',
    maxBuffer: Infinity,
  })
  if (error) throw error
  if (status === 127) throw new Error('cannot run ansible-inventory: install the package ansible-core')
  if (status !== 0) {
    const advice = /vault (secret|password)/i.test(stderr)
      ? ' to decrypt a file: set ANSIBLE_VAULT_PASSWORD_FILE to a file with the password of the vault'
      : ':'
    throw new Error(`ansible-inventory failed${advice}\n${stderr.trim()}`)
  }
  // Ansible wraps texts that are no templates, such as those from a cloud's API.
  return JSON.parse(
    stdout,
    (_, value: Record<string, unknown> | null) => value?.['__ansible_unsafe'] ?? value,
  ) as Listing
}
