import { expect, test } from 'vitest'

import { durationMs } from '#base/duration.ts'
import { memberEnv } from '#deployed/member-env.ts'
import { defaultOf } from '#etcd/releases/flag-defaults.ts'
import { flags, hasFlag, type Flag } from '#etcd/releases/flags.ts'
import { envName } from '#etcd/settings/env-line.ts'
import { obstaclesTo } from '#features/adoption/obstacles/obstacles.ts'
import type { UnmanagedProcess } from '#found/processes.ts'
import type { Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { seededRandom, testSeed } from '../../../instruments/seeded.ts'
import { usualRelease, wantedReleases } from '../../../lab/releases/versions.ts'
import { isLongRun } from '../../../long-run.ts'
import { compared, newCa, started, tlsFiles, usualFlags } from './compared.ts'
import { survey } from './samples.ts'

const random = seededRandom(testSeed())
const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] as T
const files = await tlsFiles(await newCa('found'), ['10.0.0.1', '127.0.0.1'])
const unknown: [string, Flag] = ['flag-of-a-vendor', { since: '3.3', type: 'string' }]

/** Values that etcd's parser accepts, some of which the inventory refuses. */
const byType: Record<Flag['type'], string[]> = {
  bool: ['true', 'false'],
  int: ['0', '7', '-1'],
  uint: ['0', '7', '5000'],
  bytes: ['0', '4294967296', '-1'],
  milliseconds: ['100', '150', '5000'],
  seconds: ['300', '60'],
  duration: ['0s', '5s', '1h30m'],
  retention: ['0', '8', '30m'],
  string: ['word', '/some/file'],
  enum: [],
  list: ['a.example', 'a.example,b.example'],
  gates: ['InitialCorruptCheck=true', 'NewGate=true'],
}

function valuesOf(name: string, flag: Flag): readonly string[] {
  if (name.endsWith('ca-file')) return ['/ssl/ca.crt']
  if (name === 'listen-client-urls')
    return [
      'http://0.0.0.0:2379',
      'https://10.0.0.1:2379,http://127.0.0.1:2379',
      'https://10.0.0.1:2379,https://10.1.0.1:2379',
    ]
  if (name.endsWith('-urls')) {
    const port = name.includes('peer') ? 2380 : name.startsWith('advertise') ? 2379 : 2381
    return [`http://10.0.0.1:${port}`, `https://10.0.0.1:${port}`, `http://0.0.0.0:${port}`]
  }
  return flag.values ?? byType[flag.type]
}

/** etcd reads these only before the member has data, or not at all. */
const withoutEffect = (name: string, flag: Flag): boolean =>
  /^(initial-cluster|discovery|proxy|self-signed|version$)/.test(name) ||
  flag.refused?.startsWith('etcd ignores') === true

/** The conversion copies these files, so their paths change. differences.test.ts checks whom they admit. */
const copied = /^(peer-)?(cert|key|ca|trusted-ca)-file$/

/** The rows under which a flag appears, if they have another name than the flag. */
const subjects: [RegExp, RegExp][] = [
  [/^data-dir$/, /data directory/],
  [/^wal-dir$/, /WAL/],
  [/^listen-client-urls$/, /client sockets/],
  [/peer-urls$/, /peer sockets|know it as|TLS only/],
  [/^listen-metrics-urls$/, /metrics sockets/],
  [/^advertise-client-urls$/, /advertised client URLs/],
  [/-crl-file$/, /revocation list/],
  [/-cert-allowed-/, /allowed names/],
  [/^config-file$/, /configuration file/],
]

/** The lab's releases, which include all of `labRelease`, and a late 3.4, which the lab lacks. */
const releases = [...wantedReleases.map(({ version }) => version), '3.4.45']

test.each(isLongRun ? releases : [usualRelease])('each setting of etcd %s is kept or reported', async (version) => {
  const table = [
    ...Object.entries<Flag>(flags).filter(([name, flag]) => name !== 'version' && hasFlag(flag, version)),
    unknown,
  ]
  const lost: string[] = []
  // Each flag occurs once, together with three random ones.
  for (const entry of table) {
    const drawn = new Map([pick(table), pick(table), pick(table), entry])
    const scheme = pick(['http', 'https'] as const)
    const set = {
      ...usualFlags(1, scheme),
      ...Object.fromEntries([...drawn].map(([name, flag]) => [name, pick(valuesOf(name, flag))])),
    }
    const member = await started(1, {}, { ...files, version, ...pick([asFlagsAndVariables, asFile])(set) })
    const { cluster, differences, obstacles } = compared(member)
    const node = cluster.nodes[0] as Node
    const context = { state: 'existing', token: '', architecture: 'amd64', unit: '', trust: [] } as const
    const { text, environment: later } = memberEnv(clusterOn(cluster, node), node, context)
    const reported = [
      ...differences.map(({ subject }) => subject),
      ...[...obstacles, ...obstaclesTo(survey(member), new Date())].map(({ message }) => message),
    ].join('\n')
    for (const [name, flag] of drawn) {
      const value = set[name] ?? ''
      const future = later[envName(name)] ?? defaultOf(name, version)
      const hasTls = (name.startsWith('peer') ? set['listen-peer-urls'] : set['listen-client-urls'])?.includes('https:')
      const isKept =
        same(future, value) ||
        // The gates of the protections that were off are written out.
        (name === 'feature-gates' &&
          same(future?.replaceAll(/,(InitialCorrupt|CompactHash)Check=false/g, ''), value)) ||
        withoutEffect(name, flag) ||
        copied.test(name) ||
        (name === 'initial-advertise-peer-urls' && text.includes(value.replace(/^https?/, ''))) ||
        (/cert-(auth|allowed)/.test(name) && hasTls !== true) ||
        (name.endsWith('auto-tls') && (hasTls !== true || name.replace('auto-tls', 'cert-file') in set)) ||
        (/client-(cert|key)-file$/.test(name) && value === set[name.replace('client-', '')]) ||
        // The CA alone demands the same of peers; in 3.3 only as peer-ca-file.
        (name === 'peer-client-cert-auth' && (!version.startsWith('3.3') || 'peer-ca-file' in set))
      const subject =
        subjects.find(([pattern]) => pattern.test(name))?.[1] ?? (name.endsWith('cert-auth') ? /s need|login/ : /$^/)
      const isReported = reported.includes(name) || reported.includes(envName(name)) || subject.test(reported)
      if (!isKept && !isReported) lost.push(`${name}=${value} became ${future} in ${JSON.stringify(set)}`)
    }
  }
  expect(lost).toEqual([])
})

function asFlagsAndVariables(set: Record<string, string>): Partial<UnmanagedProcess> {
  const { flag = [], variable = [] } = Object.groupBy(Object.entries(set), () => pick(['flag', 'variable'] as const))
  return {
    arguments: flag.map(([name, value]) => `--${name}=${value}`),
    environment: variable.map(([name, value]) => `${envName(name)}=${value}`),
  }
}

/** The file has sections for TLS, and durations in nanoseconds. JSON is YAML too. */
function asFile(set: Record<string, string>): Partial<UnmanagedProcess> {
  const sections: Record<string, Record<string, string>> = {
    'client-transport-security': {},
    'peer-transport-security': {},
  }
  const top = Object.entries(set).flatMap(([name, value]): [string, unknown][] => {
    const [, peer, key] =
      /^(peer-)?((?:client-)?(?:cert|key)-file|(?:trusted-)?ca-file|client-cert-auth|auto-tls)$/.exec(name) ?? []
    const type = (flags as Record<string, Flag>)[name]?.type
    if (key === undefined) return [[name, type === 'duration' ? (durationMs(value) ?? 0) * 1e6 : value]]
    Object.assign(sections[`${peer === undefined ? 'client' : 'peer'}-transport-security`] ?? {}, { [key]: value })
    return []
  })
  return { config: JSON.stringify({ ...Object.fromEntries(top), ...sections }) }
}

function same(one: string | undefined, other: string): boolean {
  const [a = '', b] = [one ?? '', other].map((text) => String(durationMs(text) ?? text.split(',').toSorted().join()))
  // Relative paths start at the working directory.
  return a === b || a === other.replaceAll(/(^|,)/g, '$1/')
}
