import type { Node } from '#inventory/model.ts'
import type { ObservedFirewall, ReachedHost } from '../state.ts'

/**
 * Parses which firewall a host runs from the output of read-firewall.sh. Undefined if the script did not look for one.
 */
export function readFirewall(lines: readonly string[]): ObservedFirewall | undefined {
  // read-firewall.sh marks its lines with `#@ `: the kind of firewall, then its `zones` or `rules`.
  const words = lines.filter((line) => line.startsWith('#@ ')).map((line) => line.slice(3))
  const kind = words.find((line) => ['firewalld', 'ufw', 'nft', 'iptables', 'none'].includes(line))
  const rest = (name: string): string[] =>
    words.flatMap((line) => (line.startsWith(`${name} `) ? [line.slice(name.length + 1)] : []))
  if (kind === 'firewalld') return { kind, zones: readZones(rest('zones')) }
  if (kind === 'nft') return inputChains(rest('rules'))
  return kind === 'ufw' || kind === 'iptables' || kind === 'none' ? { kind } : undefined
}

/** The command that opens etcd's ports on the node's host. Undefined if the host's own firewall blocks nothing. */
export function openingCommand(node: Node, hostState: ReachedHost): { firewall: string; command: string } | undefined {
  const { firewall } = hostState
  if (firewall === undefined || firewall.kind === 'none') return undefined
  const ports = [...new Set([node.peer.port, node.client.port])].toSorted((a, b) => a - b)
  const list = ports.join(',')
  const tables = node.peer.address.includes(':') ? 'ip6tables' : 'iptables'
  const iptables = `${tables} -I INPUT -p tcp -m multiport --dports ${list} -j ACCEPT`
  switch (firewall.kind) {
    case 'firewalld': {
      const device = hostState.addresses.find(({ address }) => address === node.peer.address)?.device ?? ''
      const zone = firewall.zones.get(device)
      const where = zone === undefined ? '' : ` --zone=${zone}`
      const added = ports.map((port) => ` --add-port=${port}/tcp`).join('')
      return { firewall: 'firewalld', command: `firewall-cmd --permanent${where}${added} && firewall-cmd --reload` }
    }
    case 'ufw':
      return { firewall: 'ufw', command: `ufw allow ${list}/tcp` }
    case 'iptables':
      return { firewall: 'iptables', command: iptables }
    case 'nft': {
      const rule = `tcp dport '{ ${ports.join(', ')} }' accept`
      const commands = firewall.chains.map((chain) =>
        /^ip6? filter INPUT$/.test(chain) ? iptables : `nft insert rule ${chain} ${rule}`,
      )
      return { firewall: 'nftables', command: [...new Set(commands)].join(' && ') }
    }
  }
}

/** `public (default)`, then `  interfaces: eth0 eth1`. */
function readZones(lines: readonly string[]): Map<string, string> {
  const zones = new Map<string, string>()
  let zone = ''
  for (const line of lines) {
    if (/^\S/.test(line)) zone = line.split(' ')[0] ?? ''
    const devices = /^\s+interfaces:(.*)$/.exec(line)?.[1]?.match(/\S+/g) ?? []
    // The printed command may contain only plain names.
    for (const device of devices) if (/^[\w.-]+$/.test(zone)) zones.set(device, zone)
  }
  return zones
}

/** Parses the rules of nftables, and returns the input chains of the tables that block some new connections. */
function inputChains(lines: readonly string[]): ObservedFirewall {
  const blockingTables = new Set<string>()
  const inputs: { table: string; chain: string | undefined }[] = []
  let table = ''
  let chain: string | undefined
  for (const line of lines) {
    const tableName = /^table ((?:ip6?|inet) [\w.-]+) \{/.exec(line)?.[1]
    if (line.startsWith('table ')) table = tableName ?? ''
    if (/^\s*chain /.test(line)) chain = /^\s*chain ([\w.-]+) \{/.exec(line)?.[1]
    const isInput = /type filter hook input/.test(line)
    if (isInput) inputs.push({ table, chain })
    // The script prints only the rules that drop or reject, so any rule marks its table as blocking. Of the policies,
    // only that of an input chain counts: a forwarding policy does not affect the ports of this host.
    if (isInput ? /policy drop/.test(line) : !/^\s*(table|chain|type)\b/.test(line)) blockingTables.add(table)
  }
  const chains = inputs.filter(
    (input) => input.table !== '' && input.chain !== undefined && blockingTables.has(input.table),
  )
  return chains.length === 0
    ? { kind: 'none' }
    : { kind: 'nft', chains: chains.map((one) => `${one.table} ${one.chain}`) }
}
