import { appendFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { read } from '../../docs/pages.ts'
import { isInstalled } from '../../installed.ts'
import { cache } from '../../lab/folders.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import { expectDone, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

const version = '2.22.1'
const venv = join(cache, 'ansible-core', version)

describe.runIf(isInstalled('python3'))("the example that reads Ansible's inventory", () => {
  beforeAll(async () => {
    if (existsSync(join(venv, 'bin/ansible-inventory'))) return
    await mustRun('python3', ['-m', 'venv', venv], { timeoutMs: 120_000 })
    await mustRun(join(venv, 'bin/pip'), ['install', '--quiet', `ansible-core==${version}`], { timeoutMs: 600_000 })
  }, 720_000)

  test('up forms a cluster of its hosts, and member add takes a further one', { timeout: 400_000 }, async () => {
    await labReset(['node1', 'node2', 'node3'])
    const line = (name: NodeName, member: string): string =>
      `${name} ansible_host=${labHost(name).address} etcd_member_name=${member}\n`
    const site = await siteWith(`[etcd]\n${line('node1', 'etcd1')}${line('node2', 'etcd2')}`)
    await expectDone(site.run('up'))
    appendFileSync(join(site.folder, 'hosts.ini'), line('node3', 'etcd3'))
    await expectDone(site.run(['member add', 'etcd3', '--yes']))
    const listed = await hostOutput('node1', 'etcdctl member list')
    expect(listed.match(/etcd\d/g)?.toSorted()).toEqual(['etcd1', 'etcd2', 'etcd3'])
  })

  test('nodes come from nested groups, with the variables of Ansible and kubespray', async () => {
    const site = await siteWith(`
      [etcd:children]
      control
      [control:children]
      east
      west
      [east]
      a ansible_host=203.0.113.1 ansible_user=ops ip=10.0.0.1 etcd_member_name=etcd1 unused="{{ x }}"
      b ansible_ssh_host=10.0.0.2 etcd_member_name=""
      [east:vars]
      ansible_port=2222
      [west]
      b
      c.example.com
      d ip=192.168.0.4 access_ip=10.0.0.4
      [web]
      other ansible_host="{{ x }}"`)
    const values = await nodeValues(site)
    expect(Object.keys(values)).toEqual(['etcd1', 'b', 'c.example.com', 'd'])
    expect(values).toMatchObject({
      etcd1: { 'peer.address': '10.0.0.1', 'ssh.host': '203.0.113.1', 'ssh.port': 2222, 'ssh.user': 'ops' },
      b: { 'peer.address': '10.0.0.2', 'ssh.host': '10.0.0.2', 'ssh.port': 2222, 'ssh.user': 'deploy' },
      'c.example.com': { 'peer.address': 'c.example.com', 'ssh.port': 22 },
      d: { 'peer.address': '10.0.0.4', 'peer.listen': '192.168.0.4', 'client.listen': '192.168.0.4', 'ssh.host': 'd' },
    })
  })

  test('a text that Ansible marks as no template is a plain value', async () => {
    const site = await siteWith('etcd: { hosts: { a: { ip: !unsafe 10.0.0.1 } } }', 'hosts.yml')
    expect(await nodeValues(site)).toMatchObject({ a: { 'peer.address': '10.0.0.1' } })
  })

  test('an encrypted file needs ANSIBLE_VAULT_PASSWORD_FILE', async () => {
    const site = await siteWith('[etcd]\na')
    const [variables, password] = [join(site.folder, 'host_vars/a.yml'), join(site.folder, 'password')]
    mkdirSync(join(site.folder, 'host_vars'))
    writeFileSync(variables, 'bind_address: 10.0.0.1\n')
    writeFileSync(password, 'sesame\n')
    const encrypt = [join(venv, 'bin/ansible-vault'), 'encrypt', '--vault-password-file', password, variables]
    await mustRun('env', ['LC_ALL=C.UTF-8', `ANSIBLE_HOME=${site.folder}`, ...encrypt])
    expect(problemText(await site.run('inventory'))).toContain('set ANSIBLE_VAULT_PASSWORD_FILE')
    Object.assign(site.env, { ANSIBLE_VAULT_PASSWORD_FILE: password })
    expect(await nodeValues(site)).toMatchObject({ a: { 'peer.address': '10.0.0.1', 'ssh.host': 'a' } })
  })

  test.each([
    ['a missing group', '[web]\na', 'no hosts in a group etcd: set group to one of all, web'],
    ['an empty group', '[etcd:children]\neast\n[east]', 'no hosts in a group etcd'],
    ['a template', '[etcd]\na ip="{{ ansible_host }}"', 'ip of a is no plain value'],
    ['one name for two hosts', '[etcd]\na\nb etcd_member_name=a', 'two hosts in hosts.ini are the member a'],
    ['a file that Ansible reads only in part', '[etcd]\na\nb broken\nc', 'failed to parse inventory source'],
  ])('%s is an error', async (_, hosts, message) => {
    const run = await (await siteWith(hosts)).run('inventory')
    expect(problemText(run)).toContain(message)
    expect(run.code).toBe(2)
  })
})

async function siteWith(hosts: string, source = 'hosts.ini'): Promise<Site> {
  const site = await newSite({ nodes: [] })
  onTestFinished(() => site.remove())
  const { ssh, binaries } = site.inventory
  const example = read('docs/examples/ansible/inventory.ts').replace('hosts.ini', source)
  writeFileSync(site.file, example.replace("ssh: { user: 'deploy' }", `...${JSON.stringify({ ssh, binaries })}`))
  writeFileSync(join(site.folder, source), hosts)
  Object.assign(site.env, { PATH: `${venv}/bin:${process.env['PATH']}`, ANSIBLE_HOME: site.folder, LC_ALL: 'C.UTF-8' })
  return site
}

/** Returns what `inventory` prints for each node. That command connects to no host. */
async function nodeValues(site: Site): Promise<Record<string, object>> {
  const { code, stdout } = await site.run('inventory')
  expect(code, stdout).toBe(0)
  const nodes: Record<string, object> = {}
  for (const { path, value } of (JSON.parse(stdout) as { values: { path: string[]; value: unknown }[] }).values) {
    const [section, name = '', ...key] = path
    if (section === 'nodes') nodes[name] = { ...nodes[name], [key.join('.')]: value }
  }
  return nodes
}
