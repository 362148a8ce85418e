import { shellFile } from '#base/shell-file.ts'
import type { ProbeOutput } from '#engine/playbook.ts'
import type { HostCluster } from '#inventory/model.ts'
import type { ParsedProbe } from '#observe/probe/parsed.ts'
import { translationNames } from './redirect-rules.ts'

declare module '../../observe/state.ts' {
  interface ReachedHost {
    recovery?: ObservedRecovery | undefined
  }
}

/** Facts about a host that are read only while members that lost each other's addresses are reconnected. */
export interface ObservedRecovery {
  /** The host's tools for redirecting addresses: `iptables`, `ip6tables`, `nft` or `alias` (systemd's socket proxy). */
  tools: string[]
  /** The SELinux booleans that the socket proxy needs and that are off. Absent if SELinux does not hinder the proxy. */
  missingBooleans?: string[]
  /** The tools in which etcd-deploy has added a chain of redirects. */
  chains: string[]
  /** The present redirects, each as `TOOL OLD PORT NEW NEWPORT`. */
  rules: string[]
  /** The size of the member's data. */
  dataKiB: number
}

/** Returns the read-only script that collects `ObservedRecovery` on a host, with the parser of its output. */
export function recoveryProbe(cluster: HostCluster): ParsedProbe {
  const { data, wal = '' } = cluster.paths
  const { chain, table, label } = translationNames(cluster)
  return {
    name: 'recovery',
    script: { text: probe, args: [chain, table, label, data, wal] },
    parse: (output) => ({ recovery: readRecovery(output) }),
  }
}

/** Parses the output of probe.sh. The first word of each line says what it reports, as in `tool nft` or `size 1024`. */
export function readRecovery(output: ProbeOutput): ObservedRecovery {
  const words = output.stdout.split('\n').map((line) => line.split(' '))
  const valuesOf = (name: string): string[] =>
    words.filter(([word]) => word === name).map((line) => line.slice(1).join(' '))
  const missingBooleans = proxyBooleans.filter((name) => valuesOf('off').includes(name))
  return {
    tools: valuesOf('tool'),
    ...(missingBooleans.length > 0 && { missingBooleans }),
    chains: valuesOf('chain'),
    // Give the rules of all tools one form: `10.0.0.1/32 2380 10.1.0.1:2380` becomes `10.0.0.1 2380 10.1.0.1 2380`.
    rules: valuesOf('rule').map((line) =>
      line.replaceAll(/\/(32|128)(?= )/g, '').replace(/\[?([^ \]]*)\]?:(\d+)$/, '$1 $2'),
    ),
    dataKiB: valuesOf('size').reduce((sum, size) => sum + Number(size), 0),
  }
}

/** The proxy listens on the old peer port, and connects to the new one. */
const proxyBooleans = ['systemd_socket_proxyd_bind_any', 'systemd_socket_proxyd_connect_any']

const probe = shellFile(import.meta.url, './probe.sh')
