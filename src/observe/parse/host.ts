import { DeployError } from '#base/errors.ts'
import { plainWord } from '#base/plain-word.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { HostReading } from '#engine/playbook.ts'
import { readLogIds } from '#etcd/log-ids.ts'
import type { Architecture, Cluster } from '#inventory/model.ts'
import { readStoredBytes } from '../data/stored-database.ts'
import { readV2Keys } from '../data/v2-keys.ts'
import { withoutExternalVariables } from '../foreign/service-environment.ts'
import { readFirewall } from '../network/firewall.ts'
import { readAnswers } from '../probe/answers.ts'
import { readMore, type ParsedProbe } from '../probe/parsed.ts'
import type { ObservedHost, OtherEtcd } from '../state.ts'
import { readEtcd } from './etcd.ts'
import { failedQueries, probeFailure } from './failed-queries.ts'
import { readEntries, readFiles, readMounts, readSpace, parseBootstrapMarker } from './files.ts'
import { parseHostRecord } from './host-record.ts'
import { isRouteSource, readAddress, readListening, readOthers, readPeerPorts, readPeers } from './network.ts'
import { readDependents } from './next-start.ts'
import { readAdded, readMainPid, readProcess, readUnit, readUnloaded } from './service.ts'

/**
 * Builds the state of a host from the output of the probes, the scripts that read it. The main one, probe/read-host.sh,
 * prints sections, each after a line `#@ NAME`. An invalid part is treated like a missing one. If a query has failed
 * whose empty answer would mislead a command, the host counts as unreachable.
 */
export function readHost(cluster: Cluster, reading: HostReading, more: readonly ParsedProbe[] = []): ObservedHost {
  if (reading.kind === 'unreachable') return reading
  const output = reading.outputs['host']
  if (output === undefined) return { kind: 'unreachable', error: new Error('the probe of the host has not run') }
  const sections = sectionsOf(output.stdout)
  if (sections instanceof DeployError) return { kind: 'unreachable', error: sections }
  const lines = (name: string): string[] => sections.get(name) ?? []
  // `recorder` names a program that records the SSH session, if there is one.
  const [uid = '0', recorder] = lines('login')
  // Only root can read much of the rest. Without root, our own files would look like those of others.
  if (uid !== '0') return { kind: 'unreachable', error: notRoot(uid) }
  const failure = probeFailure(output.code, lines)
  if (failure !== undefined) return { kind: 'unreachable', error: failure }
  const softFailures = failedQueries(lines('errors')).map(({ error }) => error)
  const layout = layoutOf(cluster)
  const files = readFiles(lines('stat'), lines('sums'), lines('text'))
  const [kernel = '', machine = '', systemd = '0'] = lines('system')
  const listening = [...lines('listening'), ...(reading.outputs['sockets']?.stdout.split('\n') ?? [])]
    .map(readListening)
    .filter((socket) => socket !== undefined)
  const answers = readAnswers(reading)
  const unit = readUnit(lines('unit'))
  // A process of our unit looks like another etcd if systemd has given up on killing it, or if it has started just after
  // the probe read the unit.
  const isOurs = (other: OtherEtcd): boolean =>
    other.isUnkillable === true || (unit.active === 'activating' && other.unit === `${cluster.service.name}.service`)
  const others = readOthers(lines('others'), listening)
  const unkillablePid = lines('process').includes('unkillable=yes')
    ? readMainPid(lines('unit'))
    : others.find(({ isUnkillable }) => isUnkillable)?.pid
  // The drop-ins and variables that others have added to the service.
  const added = readAdded(lines)
  const unloadedUnits = readUnloaded(lines('required-units'))
  const process = sections.has('process') ? readProcess(lines) : undefined
  // The beginning of the write-ahead log in base64, or `none` if the log has no files.
  const walStart = lines('log')[0] ?? ''
  const hostClockMs = Number(/^\d{1,12}(\.\d+)?$/.exec(lines('clock')[0] ?? '')?.[0] ?? Number.NaN) * 1000
  return {
    kind: 'reached',
    recorder,
    clock: {
      hostMs: hostClockMs,
      earliestMs: reading.startedAtMs,
      latestMs: Math.min(output.firstLineAtMs, reading.endedAtMs),
    },
    kernel,
    machine,
    architecture: architectureOf(machine),
    systemd: Number.parseInt(systemd, 10) || 0,
    hostNames: readHostNames(lines('names')),
    addresses: lines('addresses')
      .map(readAddress)
      .filter((address) => address !== undefined)
      .map((observed) => (isRouteSource(observed, lines('sources')) ? { ...observed, isRouteSource: true } : observed)),
    accounts: {
      user: lines('accounts').includes('user'),
      group: lines('accounts').includes('group'),
      adminGroup: lines('accounts').includes('admin-group'),
    },
    unit,
    added,
    dependents: readDependents(lines),
    ...(unloadedUnits.size > 0 && { unloadedUnits }),
    packages: lines('packages').map((line) => {
      const end = line.indexOf(' ')
      return { name: plainWord(line.slice(0, end)), status: line.slice(end + 1) }
    }),
    ...(lines('kubeadm').includes('installed') && { hasKubeadm: true as const }),
    process: process && withoutExternalVariables(process, added, files.get(layout.env)?.text),
    files,
    dataEntries: readEntries(lines('data')),
    walEntries: readEntries(lines('wal')),
    configEntries: readEntries(lines('config')),
    formerUnit: lines('former-unit')[0],
    hasNoLog: walStart === 'none',
    logIds: readLogIds(Buffer.from(walStart, 'base64')),
    space: readSpace(lines('space')),
    systemSpace: readSpace(lines('system-space')),
    ...(softFailures.length > 0 && { failedQueries: softFailures }),
    ...(unkillablePid !== undefined && { unkillablePid: plainWord(unkillablePid) }),
    ...readMounts(lines('mounts')),
    links: new Map(lines('links').map((line) => [line.slice(0, line.indexOf(' ')), line.slice(line.indexOf(' ') + 1)])),
    sudoPath:
      lines('sudo-path')
        .at(-1)
        ?.match(/(\/[^/:"\s,]+)+/g) ?? undefined,
    fstab: lines('fstab'),
    mountUnits: [...new Set(lines('mount-units'))],
    listening: listening.map(({ address, port }) => ({ address, port })),
    // The etcd processes outside our service.
    others: others.filter((other) => !isOurs(other)),
    // The output of `ss` about the processes that hold our ports.
    holders: lines('holders')
      .map((line) => line.trim())
      .join('\n'),
    // The marker that a cluster was bootstrapped on this host.
    formed: files.has(layout.formed) ? parseBootstrapMarker(files.get(layout.formed)?.text ?? '') : undefined,
    operation: files.has(layout.operation)
      ? parseHostRecord(cluster, files.get(layout.operation)?.text ?? '')
      : undefined,
    etcd: readEtcd(reading.outputs['etcd'], readMainPid(lines('unit'))),
    storedBytes: readStoredBytes(reading.outputs['etcd']?.stdout ?? ''),
    v2: readV2Keys(reading.outputs['etcd']?.stdout ?? ''),
    peers: readPeers(reading.outputs['peers']),
    ...readPeerPorts(reading.outputs),
    // The raw output of the probes that the steps of a playbook have added.
    ...(answers.size === 0 ? {} : { answers }),
    firewall: readFirewall(reading.outputs['peers']?.stdout.split('\n') ?? []),
    // The probes in `more` are the caller's, and bring their own parsers.
    ...readMore(reading.outputs, more),
  }
}

/** Accepts only plain host names: they go into the member's certificates, and a host must not obtain a wildcard. */
function readHostNames(lines: readonly string[]): string[] {
  const names = new Set(lines.flatMap((line) => line.trim().split(/\s+/)))
  return [...names].filter((name) => /^\w[\w.-]{0,252}$/.test(name)).slice(0, 16)
}

/** etcd's name for the output of `uname -m`. */
export function architectureOf(machine: string): Architecture | undefined {
  return Object.hasOwn(architectures, machine) ? architectures[machine] : undefined
}

const architectures: Readonly<Record<string, Architecture>> = {
  x86_64: 'amd64',
  aarch64: 'arm64',
  ppc64le: 'ppc64le',
  s390x: 's390x',
}

/** If a section appears twice, another program has written into the output, and neither copy is reliable. */
function sectionsOf(stdout: string): Map<string, string[]> | DeployError {
  const sections = new Map<string, string[]>()
  let current: string[] = []
  for (const line of stdout.split('\n')) {
    if (line.startsWith('#@ ')) {
      const name = line.slice(3)
      if (sections.has(name)) return repeatedSectionError(name)
      sections.set(name, (current = []))
    } else if (line !== '') current.push(line)
  }
  return sections
}

function repeatedSectionError(section: string): DeployError {
  return new DeployError({
    message: `the output of the host is unreliable: its section "${section}" appears twice`,
    tried: 'read the host',
    next: `look for a file, mount point or host name on the host that contains "#@ ${section}"`,
  })
}

function notRoot(uid: string): DeployError {
  return new DeployError({
    code: 'not-root',
    message: 'the SSH user is not root and cannot become root',
    tried: 'id -u',
    answered: uid,
    next: ['set ssh.sudo: true (or { password: … }) in the inventory', 'or log in as root (ssh.user)'],
  })
}
