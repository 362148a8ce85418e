import { atLeast, checkVersion, parseVersion } from '#etcd/releases/versions.ts'
import { ownClient } from '#pki/own-client.ts'
import { certificateFitProblems } from '../certificate-fit.ts'
import type { Inventory } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import { metricsPortProblems } from '../network/metrics-port.ts'
import type { Partly } from '../partly.ts'
import { pathRuleProblems } from '../paths/path-rules.ts'
import { defaults } from '../schema.ts'
import { addressProblems } from './addresses.ts'
import { authRuleProblems, authRuleWarnings } from './auth.ts'
import { backupProblems, backupRuleWarnings } from './backup.ts'
import { deliveryProblems } from './deliveries.ts'
import { listenProblems } from './listen.ts'
import { settingsProblems } from './settings.ts'
import { signerRuleProblems } from './signer.ts'
import { timeoutWarnings } from './timeouts.ts'
import { transportProblems } from './transport.ts'
import { leaderZoneWarnings } from './zones.ts'

export interface InventoryVerdict {
  problems: InventoryProblem[]
  warnings: string[]
}

/**
 * Checks whether the values of an inventory are valid together, whereas schema.ts checks each by itself. Any value may
 * be missing here.
 */
export function judgeInventory(inventory: Partly<Inventory>): InventoryVerdict {
  const version = versionVerdict(inventory.version)
  const members = memberVerdict(Object.keys(inventory.nodes ?? {}))
  const settings = settingsProblems(inventory)
  return {
    problems: [
      ...version.problems,
      ...members.problems,
      ...addressProblems(inventory),
      ...listenProblems(inventory),
      ...pathRuleProblems(inventory),
      ...buildFromSourceProblems(inventory),
      ...backupProblems(inventory),
      ...authRuleProblems(inventory),
      ...deliveryProblems(inventory),
      ...transportProblems(inventory),
      ...lifetimeProblems(inventory.tls ?? {}),
      ...signerRuleProblems(inventory),
      ...settings.problems,
      ...certificateFitProblems(inventory),
      ...metricsPortProblems(inventory),
    ],
    warnings: [
      ...members.warnings,
      ...leaderZoneWarnings(inventory),
      ...version.warnings,
      ...settings.warnings,
      ...ineffectiveTlsWarnings(inventory.tls ?? {}),
      ...mirrorWarnings(inventory.binaries),
      ...backupRuleWarnings(inventory),
      ...authRuleWarnings(inventory),
      ...timeoutWarnings(inventory),
    ],
  }
}

function versionVerdict(version: string | undefined): InventoryVerdict {
  if (version === undefined) return { problems: [], warnings: [] }
  const checked = checkVersion(version)
  if ('message' in checked)
    return { problems: [{ path: ['version'], reason: `${checked.message}; ${checked.next}` }], warnings: [] }
  return { problems: [], warnings: checked.warnings }
}

function memberVerdict(names: string[]): InventoryVerdict {
  const problems: InventoryProblem[] = []
  const seen = new Map<string, string>()
  for (const name of names) {
    const other = seen.get(name.toLowerCase())
    if (other !== undefined) {
      problems.push({
        path: ['nodes', name],
        reason: `differs from ${other} only in upper and lower case, which some file systems ignore`,
      })
    }
    seen.set(name.toLowerCase(), name)
  }
  return { problems, warnings: countWarnings(names.length) }
}

export function countWarnings(count: number): string[] {
  const warnings: string[] = []
  if (count > 0 && count % 2 === 0) {
    const survives = count / 2 - 1
    warnings.push(
      `${count} members survive ${survives === 0 ? 'no' : `only ${survives}`} failure${survives > 1 ? 's' : ''}, the same as ${count - 1}: an odd number is better`,
    )
  }
  if (count > 7)
    warnings.push(
      `${count} members: every write waits for ${Math.floor(count / 2) + 1} of them; etcd advises at most 7`,
    )
  return warnings
}

function lifetimeProblems({ leafDays, caYears, clients }: Partly<NonNullable<Inventory['tls']>>): InventoryProblem[] {
  const caDays = (caYears ?? defaults.tls.caYears) * 365
  const outlives = (path: InventoryProblem['path'], days: number | undefined): InventoryProblem[] =>
    days === undefined || days <= caDays
      ? []
      : [{ path, reason: `${days} days are longer than the CA is valid (tls.caYears: ${caDays / 365})` }]
  return [
    ...outlives(['tls', 'leafDays'], leafDays),
    ...Object.entries(clients ?? {}).flatMap(([name, client]) =>
      outlives(['tls', 'clients', name, 'days'], client?.days),
    ),
    ...(clients !== undefined && ownClient in clients
      ? [
          {
            path: ['tls', 'clients', ownClient],
            reason: 'this name is reserved for the certificate of etcd-deploy itself',
          },
        ]
      : []),
  ]
}

function ineffectiveTlsWarnings(tls: Partly<NonNullable<Inventory['tls']>>): string[] {
  if (tls.mode === 'server' && tls.clientCertAuth !== undefined)
    return ['tls.clientCertAuth has no effect: tls.mode is server, so clients send no certificates']
  if (tls.mode !== 'off') return []
  const ineffectiveKeys = Object.keys(tls).filter((key) => key !== 'mode' && key !== 'pki')
  return ineffectiveKeys.map((key) => `tls.${key} has no effect: tls.mode is off, so no certificates are issued`)
}

/**
 * `binaries: 'source'` builds etcd from the Go module proxy. That needs 3.5 or later: before, etcd was a single Go
 * module, whose version the proxy does not accept.
 */
function buildFromSourceProblems({ binaries, version = '' }: Partly<Inventory>): InventoryProblem[] {
  const release = parseVersion(version)
  if (release === undefined || atLeast(release, '3.5.0')) return []
  // `{ folder: 'source' }` names a directory.
  const sources: unknown[] =
    typeof binaries === 'object' && !('folder' in binaries || 'file' in binaries) ? Object.values(binaries) : [binaries]
  if (!sources.includes('source')) return []
  const reason = `'source' needs etcd 3.5 or later: build ${release} yourself, and set { folder: './bin' }`
  return [{ path: ['binaries'], reason }]
}

function mirrorWarnings(binaries: Partly<Inventory['binaries']>): string[] {
  if (typeof binaries !== 'object') return []
  const sources = 'mirror' in binaries ? [binaries] : Object.values(binaries)
  return sources.flatMap((source: unknown) => {
    if (typeof source !== 'object' || source === null || !('mirror' in source) || 'sha256' in source) return []
    const url = URL.parse(String(source.mirror))
    const isPlainHttp = url?.protocol === 'http:' && !/^(localhost|127\.[\d.]+|\[::1\])$/.test(url.hostname)
    return isPlainHttp
      ? [
          `binaries: ${url.origin} does not use https: an attacker in the network could change the files and SHA256SUMS; set sha256`,
        ]
      : []
  })
}
