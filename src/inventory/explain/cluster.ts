import { defaultTokenTtl } from '../auth-names.ts'
import { lookUp } from '../mistakes/describe.ts'
import type { BinarySource, Cluster, Paths, Signer } from '../model.ts'
import type { Path } from '../schema-keys.ts'
import { explained, plainValues, secretText, values, type Explained } from './entry.ts'
import { explainNode } from './node.ts'
import { originsIn, type FindOrigin } from './origin.ts'

/** Lists every resolved value, defaults included, with its origin. `raw` is the file's export, `source` its text. */
export function explain(cluster: Cluster, raw: unknown, source: string): Explained[] {
  const find = originsIn(raw, source)
  const isPreset = typeof lookUp(['paths'], raw).value === 'string'
  return [
    ...values(find, [], { cluster: cluster.name, version: cluster.version }),
    ...binariesOf(cluster, find),
    ...tlsOf(cluster, find),
    ...pathsOf(cluster, cluster.paths, find, isPreset ? [['paths']] : []),
    ...plainValues(find, 'service', cluster.service),
    ...backupOf(cluster, find),
    ...authOf(cluster, find),
    ...(cluster.state ? values(find, ['state'], { passphrase: secretText(cluster.state.passphrase) }) : []),
    ...plainValues(find, 'inventory', cluster, []),
    ...values(find, ['ssh'], { concurrency: cluster.concurrency }),
    ...cluster.nodes.flatMap((node) => explainNode(node, cluster.version, find)),
  ]
}

function binariesOf({ binaries }: Cluster, find: FindOrigin): Explained[] {
  if (isSource(binaries)) return sourceOf(['binaries'], binaries, find)
  return Object.entries(binaries).flatMap(([architecture, source]) =>
    sourceOf(['binaries', architecture], source, find),
  )
}

function sourceOf(path: readonly string[], source: BinarySource, find: FindOrigin): Explained[] {
  const { kind } = source
  const where =
    kind === 'official' || kind === 'source' ? '' : ` ${kind === 'mirror' ? withoutLogin(source.url) : source.path}`
  const pinned = 'sha256' in source && source.sha256 !== undefined ? { sha256: source.sha256 } : {}
  return [explained(find, path, `${kind}${where}`), ...values(find, path, pinned)]
}

/** Does not use `URL`, which would escape the {version} in it. */
function withoutLogin(url: string): string {
  return url.replace(/^(\w+:\/\/)[^/]*@/, '$1')
}

function isSource(binaries: Cluster['binaries']): binaries is BinarySource {
  return 'kind' in binaries
}

function signerValues({ ca, signWith = [], for: kinds, names, timeoutMs }: Signer, find: FindOrigin): Explained[] {
  return values(find, ['tls', 'signer'], { ca, signWith, for: kinds, names, timeout: `${timeoutMs / 1000}s` })
}

function tlsOf({ tls, pki, deliveries = [] }: Cluster, find: FindOrigin): Explained[] {
  const { clientCertAuth = true, ipAddresses = true, revoked = [] } = tls
  const { mode, subject, sans, leafDays, clients } = tls
  // Without certificates, the other keys have no effect.
  if (mode === 'off') return values(find, ['tls'], { mode })
  const passphrase = pki.passphrase === undefined ? {} : { passphrase: secretText(pki.passphrase) }
  return [
    // `clientCertAuth` follows `mode`, which it refines.
    ...plainValues(find, 'tls', tls).toSpliced(1, 0, explained(find, ['tls', 'clientCertAuth'], clientCertAuth)),
    ...values(find, ['tls'], { sans, ipAddresses, revoked }),
    ...values(find, ['tls', 'subject'], { ...subject }),
    ...Object.entries(clients).flatMap(([name, client]) =>
      Object.entries({ ...subject, days: leafDays, ...client }).map(([word, value]) =>
        explained(find, ['tls', 'clients', name, word], value, [
          word === 'days' ? ['tls', 'leafDays'] : ['tls', 'subject', word],
        ]),
      ),
    ),
    ...[...Map.groupBy(deliveries, ({ client }) => client)].flatMap(([name, all]) =>
      all.slice(0, 1).flatMap(({ directory, owner, reloadWith = [] }) =>
        values(find, ['tls', 'clients', name, 'deliver'], {
          to: all.map(({ machine }) => machine.name),
          directory,
          owner,
          reloadWith,
        }),
      ),
    ),
    ...values(find, ['tls', 'pki'], { dir: pki.dir, ...passphrase }),
    ...(pki.signer === undefined ? [] : signerValues(pki.signer, find)),
  ]
}

function pathsOf({ binaries }: Cluster, paths: Paths, find: FindOrigin, preset: Path[]): Explained[] {
  const { bin, config, data, wal = `${data}/member/wal` } = paths
  const installed: Path[] = isSource(binaries)
    ? [['binaries', 'installed']]
    : Object.keys(binaries).map((architecture) => ['binaries', architecture, 'installed'])
  return [
    explained(find, ['paths', 'bin'], bin, [...installed, ...preset]),
    explained(find, ['paths', 'config'], config, preset),
    explained(find, ['paths', 'data'], data, preset),
    explained(find, ['paths', 'wal'], wal),
    ...(paths.wrapper === undefined ? [] : [explained(find, ['paths', 'wrapper'], paths.wrapper)]),
  ]
}

function backupOf({ backup, noBackup }: Cluster, find: FindOrigin): Explained[] {
  if (noBackup === 'off') return [explained(find, ['backup'], false)]
  if (backup === undefined) return []
  const { everyS, testS = null, journalS, directory, metricsDirectory, copyWith = null, secrets } = backup
  const named = Object.entries(secrets).map(([name, source]) => [name, secretText(source)])
  return [
    ...values(find, ['backup'], {
      every: `${everyS}s`,
      test: testS === null ? false : `${testS}s`,
      journal: journalS === undefined ? null : `${journalS}s`,
      directory,
      metricsDirectory,
      copyWith,
    }),
    ...plainValues(find, 'backup', backup),
    ...values(find, ['backup', 'secrets'], Object.fromEntries(named) as Record<string, string>),
  ]
}

function authOf({ auth }: Cluster, find: FindOrigin): Explained[] {
  if (auth === undefined) return []
  return [
    ...values(find, ['auth', 'root'], { password: auth.root === undefined ? 'none' : secretText(auth.root.password) }),
    ...values(find, ['auth'], { tokenTtl: auth.tokenTtl ?? defaultTokenTtl }),
    ...plainValues(find, 'auth', auth),
    ...Object.entries(auth.roles).flatMap(([name, role]) =>
      Object.entries(role).map(([access, all]) =>
        explained(
          find,
          ['auth', 'roles', name, access],
          all.map((keys) => (typeof keys === 'string' && keys !== '' ? keys : JSON.stringify(keys))),
        ),
      ),
    ),
    ...Object.entries(auth.users).flatMap(([name, { roles, password = 'none' }]) =>
      values(find, ['auth', 'users', name], {
        roles,
        password: typeof password === 'string' ? password : secretText(password),
      }),
    ),
  ]
}
