import { isIPv6 } from 'node:net'

import { shellFile } from '#base/shell-file.ts'
import type { EtcdStep } from '#desired/state.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { changeEach } from '#steps/host-change.ts'
import { translationNames, translationsFor, type AddressTranslation } from './redirect-rules.ts'

/**
 * If most members have moved to new addresses, they keep dialling each other's old ones, and have no quorum. But etcd
 * needs a quorum to accept new peer URLs. So each host redirects the old addresses to the new ones until etcd has the
 * new URLs. A reboot removes the redirects.
 *
 * `hostState.recovery` has the host's tools for this, its present redirects (`rules`), and the tools that hold any
 * (`chains`).
 */
export const redirectOldAddresses: EtcdStep = {
  name: 'redirects of old addresses',
  next: ({ cluster }, observed) =>
    changeEach(observed, (hostState, host) => {
      const desired = translationsFor(cluster, host)
      const tools = toolsFor(desired, hostState)
      if (desired.length === 0 || tools === undefined) return undefined
      const rules = desired.map(({ from, to }) => {
        const tool = isIPv6(from.address) ? tools.ipv6 : tools.ipv4
        return [tool, from.address, from.port, to.address, to.port].join(' ')
      })
      if (rules.every((rule) => hostState.recovery?.rules.includes(rule))) return undefined
      const redirects = desired.map(({ from, to }) => `${from.address} to ${to.address}`).join(', ')
      // Each rule begins with its tool.
      const chains = [...new Set(rules.map((rule) => rule.split(' ', 1).join()))]
      return {
        what: `redirect ${redirects}`,
        why: "members still connect to each other's old addresses",
        script: { text: addRules, args: [...namesOf(cluster), ...rules.flatMap((rule) => rule.split(' '))] },
        timeoutMs: 60_000,
        after: ({ recovery }) => ({ recovery: recovery && { ...recovery, rules, chains } }),
      }
    }),
}

/** Removes the redirects. It must run after etcd has got the new peer URLs. */
export const removeRedirects: EtcdStep = {
  name: 'removal of redirects',
  next: ({ cluster }, observed) =>
    changeEach(observed, (hostState) => {
      if (hostState.recovery === undefined || hostState.recovery.chains.length === 0) return undefined
      return {
        what: 'remove the redirects of old addresses',
        why: 'etcd has the new ones',
        script: { text: removeRules, args: namesOf(cluster) },
        timeoutMs: 60_000,
        after: ({ recovery }) => ({ recovery: recovery && { ...recovery, rules: [], chains: [] } }),
      }
    }),
}

/** Refuses hosts that lack a working tool for the redirects that they need. */
export function redirectProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const desired = isHealthy(hostState) ? [] : translationsFor(cluster, host)
    if (desired.length === 0) return []
    const tools = toolsFor(desired, hostState)
    if (tools === undefined)
      return refusalOn(host, {
        message:
          'this host cannot redirect old addresses: it has neither iptables nor nft, nor ip with systemd-socket-proxyd',
        tried: 'iptables -t nat -S OUTPUT; nft list tables; look for ip and systemd-socket-proxyd',
        next: [
          'install iptables or nftables there',
          'or give every host its old address too for a while (ip addr add), then run the same command again',
        ],
      })
    // The tool `alias` is systemd's socket proxy, which only works if certain SELinux booleans are on.
    const booleans = hostState.recovery?.missingBooleans
    if (tools.ipv4 !== 'alias' || booleans === undefined) return []
    return refusalOn(host, {
      message:
        'this host cannot redirect old addresses: it has neither iptables nor nft, and SELinux denies the peer port to systemd-socket-proxyd',
      tried: 'read the SELinux booleans',
      answered: booleans.map((name) => `${name} is off`).join('\n'),
      next: [
        'install nftables there, then run the same command again',
        `or allow the proxy until the next reboot, on that host: sudo setsebool ${booleans.map((name) => `${name}=on`).join(' ')}`,
      ],
    })
  })
}

/** The names under which the redirects are kept: an iptables chain, an nft table, and the label of added addresses. */
function namesOf(cluster: Cluster): string[] {
  const { chain, table, label } = translationNames(cluster)
  return [chain, table, label]
}

interface Tools {
  ipv4: string
  ipv6: string
}

/**
 * Chooses the tools for the redirects: iptables if the host has it, else nft, else systemd's socket proxy (`alias`).
 */
function toolsFor(desired: readonly AddressTranslation[], { recovery }: ReachedHost): Tools | undefined {
  const tools = recovery?.tools ?? []
  const needed = new Set(desired.map(({ from }) => (isIPv6(from.address) ? 'ip6tables' : 'iptables')))
  if ([...needed].every((tool) => tools.includes(tool))) return { ipv4: 'iptables', ipv6: 'ip6tables' }
  const other = ['nft', 'alias'].find((tool) => tools.includes(tool))
  return other === undefined ? undefined : { ipv4: other, ipv6: other }
}

const removeRules = shellFile(import.meta.url, './remove-all-rules.sh')

const addRules = shellFile(import.meta.url, './add-rules.sh')
