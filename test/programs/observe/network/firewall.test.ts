import { describe, expect, onTestFinished, test } from 'vitest'

import { shellFile } from '#base/shell-file.ts'
import { openingCommand, readFirewall } from '#observe/network/firewall.ts'
import { readPeers } from '#observe/parse/network.ts'
import { peersProbe } from '#observe/probe/host.ts'
import type { ReachedHost } from '#observe/state.ts'
import { cluster, host } from '../../../unit/observe/samples.ts'
import { putPrograms, runHere, temporaryFolder } from '../../../unit/steps/local-script.ts'

const observeFirewall = shellFile(import.meta.url, '../../../../src/observe/network/read-firewall.sh')
const of = cluster()
const [node] = of.nodes
if (node === undefined) throw new Error('no node')

function command(parts: Partial<ReachedHost>, at = node) {
  return at && openingCommand(at, { ...host(of, at.name), ...parts })
}

/** The firewall of a host with these programs, as the probe prints it and the code parses it. */
async function observed(programs: Record<string, string>) {
  const folder = await temporaryFolder(onTestFinished)
  await putPrograms(folder, { systemctl: 'echo inactive; exit 3', ...programs })
  const { stdout, code } = await runHere({ text: `${observeFirewall}\nsee_firewall || :` }, folder)
  expect(code).toBe(0)
  return readFirewall(stdout.split('\n'))
}

const zones = 'public (default)\n  interfaces: eth0 eth1\n  sources: 10.1.0.0/16\nstorage\n  interfaces: ens5'

describe('firewalld', () => {
  test('is found with its zones', async () => {
    const programs = {
      systemctl: '[ "$*" = "is-active firewalld.service" ] && echo active',
      'firewall-cmd': `[ "$1" = --get-active-zones ] && printf '${zones.replaceAll('\n', '\\n')}\\n'`,
    }
    expect(await observed(programs)).toEqual({
      kind: 'firewalld',
      zones: new Map([
        ['eth0', 'public'],
        ['eth1', 'public'],
        ['ens5', 'storage'],
      ]),
    })
  })

  test('is opened in the zone of the device with the address, permanently and immediately', () => {
    const firewall = { kind: 'firewalld' as const, zones: new Map([['ens5', 'storage']]) }
    const on = (device: string) => command({ firewall, addresses: [{ address: node.peer.address, device }] })
    expect(on('ens5')).toEqual({
      firewall: 'firewalld',
      command:
        'firewall-cmd --permanent --zone=storage --add-port=2379/tcp --add-port=2380/tcp && firewall-cmd --reload',
    })
    expect(on('other')?.command).toBe(
      'firewall-cmd --permanent --add-port=2379/tcp --add-port=2380/tcp && firewall-cmd --reload',
    )
  })

  test('ignores a zone whose name has special characters', () => {
    const lines = ['#@ firewalld', '#@ zones $(false)', '#@ zones   interfaces: eth0']
    expect(readFirewall(lines)).toEqual({ kind: 'firewalld', zones: new Map() })
  })
})

describe('nftables', () => {
  const ruleset = (policy: string, rule: string) => `table inet mine {
	chain incoming {
		type filter hook input priority filter; policy ${policy};
		iif "lo" accept
		${rule}
	}
	chain forward {
		type filter hook forward priority filter; policy drop;
	}
}`
  const nft = (text: string) => observed({ nft: `[ "$*" = "list ruleset" ] && cat <<'END'\n${text}\nEND` })

  test.each([
    ['drops unknown connections', 'drop', ''],
    ['rejects at its end', 'accept', 'reject with icmpx admin-prohibited'],
    ['drops at its end', 'accept', 'counter packets 0 bytes 0 drop'],
  ])('finds the chain of a ruleset that %s', async (_, policy, rule) => {
    expect(await nft(ruleset(policy, rule))).toEqual({ kind: 'nft', chains: ['inet mine incoming'] })
  })

  test('a ruleset that accepts all connections counts as no firewall', async () => {
    expect(await nft(ruleset('accept', 'tcp dport 22 accept'))).toEqual({ kind: 'none' })
    expect(await nft('')).toEqual({ kind: 'none' })
  })

  test('ignores a chain whose name has special characters', async () => {
    expect(await nft(ruleset('drop', '').replace('incoming', '$(false)'))).toEqual({ kind: 'none' })
    expect(await nft(ruleset('drop', '').replace('mine', ';false'))).toEqual({ kind: 'none' })
  })

  test('is opened in each chain, with iptables if iptables has created it', () => {
    const chains = ['inet mine incoming', 'ip filter INPUT', 'ip6 filter INPUT']
    expect(command({ firewall: { kind: 'nft', chains } })).toEqual({
      firewall: 'nftables',
      command:
        "nft insert rule inet mine incoming tcp dport '{ 2379, 2380 }' accept && iptables -I INPUT -p tcp -m multiport --dports 2379,2380 -j ACCEPT",
    })
  })
})

test('ufw and iptables are opened by their own commands, IPv6 by its own', () => {
  expect(command({ firewall: { kind: 'ufw' } })?.command).toBe('ufw allow 2379,2380/tcp')
  expect(command({ firewall: { kind: 'iptables' } })?.command).toMatch(/^iptables -I INPUT -p tcp .*2379,2380/)
  const over6 = { ...node, peer: { ...node.peer, address: 'fd00::1' } }
  expect(command({ firewall: { kind: 'iptables' } }, over6)?.command).toMatch(/^ip6tables /)
})

test('there is no command without a firewall, or if none was looked for', () => {
  expect(command({ firewall: { kind: 'none' } })).toBeUndefined()
  expect(command({})).toBeUndefined()
  expect(readFirewall(['node2 124'])).toBeUndefined()
})

test('a long ruleset does not mix with the output of the other probes', async () => {
  const folder = await temporaryFolder(onTestFinished)
  const rules = Array.from({ length: 400 }, (_, at) => `    ip saddr 10.0.0.${at % 256} drop`).join('\\n')
  const table = `printf 'table inet filter {\\n  chain input {\\n    type filter hook input priority 0; policy drop;\\n'`
  await putPrograms(folder, {
    systemctl: 'exit 3',
    timeout: "sleep 0.4; echo 'bash: connect: Connection refused' >&2; exit 1",
    nft: `${table}; printf '${rules}\\n'; sleep 1; printf '${rules}\\n'`,
  })
  const { stdout } = await runHere(peersProbe(of, node).script, folder)
  const [probes, lines] = [
    /^\S+ (open|refused|blocked|rejected|unresolved|\d+)$/,
    /^#@ (nft|rules .+ drop;?|rules (table|  chain) .+\{)$/,
  ]
  expect(
    stdout
      .trim()
      .split('\n')
      .filter((line) => !probes.test(line) && !lines.test(line)),
  ).toEqual([])
  expect(
    stdout
      .trim()
      .split('\n')
      .filter((line) => probes.test(line)),
  ).toHaveLength(of.nodes.length - 1)
})

test.each([
  ['answers "No route to host"', "echo 'bash: connect: No route to host' >&2; exit 1", 'rejected'],
  ['is a route of the type blackhole', "echo 'bash: connect: Invalid argument' >&2; exit 1", 'unroutable'],
  ['does not answer', 'exit 124', 'blocked'],
  ['accepts a connection to a free port', "echo 'bash: connect: Connection refused' >&2; exit 1", 'open'],
] as const)('a firewall that %s', async (_, timeout, state) => {
  const folder = await temporaryFolder(onTestFinished)
  await putPrograms(folder, { timeout, systemctl: 'exit 3', nft: ':' })
  const { stdout } = await runHere(peersProbe(of, node).script, folder)
  const others = of.nodes.filter(({ name }) => name !== node.name)
  expect(readPeers({ code: 0, stdout, firstLineAtMs: 0 })).toEqual(new Map(others.map(({ name }) => [name, state])))
  expect(readFirewall(stdout.split('\n'))).toBeDefined()
})
