import { defaultTokenTtl } from '../auth-names.ts'
import { valueAtPath } from '../mistakes/describe.ts'
import type { BinarySource, Cluster, Paths, Signer } from '../model.ts'
import type { Path } from '../schema-keys.ts'
import { explained, plainValues, secretText, explainValues, type Explained } from './entry.ts'
import { explainNode } from './node.ts'
import { originsIn, type FindOrigin } from './origin.ts'

/**
 * Lists every value of the cluster, defaults included, with its origin: the key of the inventory that sets it, or a
 * default. `raw` is the export of the inventory file, and `source` its text.
 *
 * Three helpers build the entries:
 * - `explained`: one value. Its fourth argument lists the keys that supply the value if its own key is missing.
 * - `explainValues`: several values below one key.
 * - `plainValues`: those values of a section that `Cluster` has exactly as they are written in the inventory.
 */
export function explain(cluster: Cluster, raw: unknown, source: string): Explained[] {
  const findOrigin = originsIn(raw, source)
  const isPreset = typeof valueAtPath(['paths'], raw).value === 'string'
  return [
    ...explainValues(findOrigin, [], { cluster: cluster.name, version: cluster.version }),
    ...binariesOf(cluster, findOrigin),
    ...tlsOf(cluster, findOrigin),
    ...pathsOf(cluster, cluster.paths, findOrigin, isPreset ? [['paths']] : []),
    ...plainValues(findOrigin, 'service', cluster.service),
    ...backupOf(cluster, findOrigin),
    ...authOf(cluster, findOrigin),
    ...(cluster.state
      ? explainValues(findOrigin, ['state'], { passphrase: secretText(cluster.state.passphrase) })
      : []),
    // The keys at the top level, whose parent path is empty.
    ...plainValues(findOrigin, 'inventory', cluster, []),
    ...explainValues(findOrigin, ['ssh'], { concurrency: cluster.concurrency }),
    ...cluster.nodes.flatMap((node) => explainNode(node, cluster.version, findOrigin)),
  ]
}

function binariesOf({ binaries }: Cluster, findOrigin: FindOrigin): Explained[] {
  if (isSource(binaries)) return sourceOf(['binaries'], binaries, findOrigin)
  return Object.entries(binaries).flatMap(([architecture, source]) =>
    sourceOf(['binaries', architecture], source, findOrigin),
  )
}

function sourceOf(path: readonly string[], source: BinarySource, findOrigin: FindOrigin): Explained[] {
  const { kind } = source
  const where =
    kind === 'official' || kind === 'source' ? '' : ` ${kind === 'mirror' ? withoutLogin(source.url) : source.path}`
  const pinned = 'sha256' in source && source.sha256 !== undefined ? { sha256: source.sha256 } : {}
  return [explained(findOrigin, path, `${kind}${where}`), ...explainValues(findOrigin, path, pinned)]
}

/** Removes `user:password@` from a mirror's URL. The class `URL` would escape the placeholder {version} in it. */
function withoutLogin(url: string): string {
  return url.replace(/^(\w+:\/\/)[^/]*@/, '$1')
}

/** `binaries` is either one source for all hosts, or a record with a source for each architecture. */
function isSource(binaries: Cluster['binaries']): binaries is BinarySource {
  return 'kind' in binaries
}

function signerValues(
  { ca, signWith = [], for: kinds, names, timeoutMs }: Signer,
  findOrigin: FindOrigin,
): Explained[] {
  return explainValues(findOrigin, ['tls', 'signer'], {
    ca,
    signWith,
    for: kinds,
    names,
    timeout: `${timeoutMs / 1000}s`,
  })
}

function tlsOf({ tls, pki, deliveries = [] }: Cluster, findOrigin: FindOrigin): Explained[] {
  const { clientCertAuth = true, ipAddresses = true, revoked = [] } = tls
  const { mode, subject, sans, leafDays, clients } = tls
  // Without certificates, the other keys have no effect.
  if (mode === 'off') return explainValues(findOrigin, ['tls'], { mode })
  const passphrase = pki.passphrase === undefined ? {} : { passphrase: secretText(pki.passphrase) }
  return [
    // List `clientCertAuth` second, directly after `mode`, which it refines.
    ...plainValues(findOrigin, 'tls', tls).toSpliced(
      1,
      0,
      explained(findOrigin, ['tls', 'clientCertAuth'], clientCertAuth),
    ),
    ...explainValues(findOrigin, ['tls'], { sans, ipAddresses, revoked }),
    ...explainValues(findOrigin, ['tls', 'subject'], { ...subject }),
    ...Object.entries(clients).flatMap(([name, client]) =>
      Object.entries({ ...subject, days: leafDays, ...client }).map(([key, value]) =>
        explained(findOrigin, ['tls', 'clients', name, key], value, [
          key === 'days' ? ['tls', 'leafDays'] : ['tls', 'subject', key],
        ]),
      ),
    ),
    // A client has one delivery for each machine that gets its certificate. They differ only in the machine, so the
    // first supplies the other values.
    ...[...Map.groupBy(deliveries, ({ client }) => client)].flatMap(([name, ofClient]) =>
      ofClient.slice(0, 1).flatMap(({ directory, owner, reloadWith = [] }) =>
        explainValues(findOrigin, ['tls', 'clients', name, 'deliver'], {
          to: ofClient.map(({ machine }) => machine.name),
          directory,
          owner,
          reloadWith,
        }),
      ),
    ),
    ...explainValues(findOrigin, ['tls', 'pki'], { dir: pki.dir, ...passphrase }),
    ...(pki.signer === undefined ? [] : signerValues(pki.signer, findOrigin)),
  ]
}

/**
 * Instead of a record, `paths` may be a preset: one directory for everything. `preset` is then `[['paths']]`, so that
 * this key counts as the origin of the single paths. Otherwise it is empty.
 */
function pathsOf({ binaries }: Cluster, paths: Paths, findOrigin: FindOrigin, preset: Path[]): Explained[] {
  const { bin, config, data, wal = `${data}/member/wal` } = paths
  const installed: Path[] = isSource(binaries)
    ? [['binaries', 'installed']]
    : Object.keys(binaries).map((architecture) => ['binaries', architecture, 'installed'])
  return [
    explained(findOrigin, ['paths', 'bin'], bin, [...installed, ...preset]),
    explained(findOrigin, ['paths', 'config'], config, preset),
    explained(findOrigin, ['paths', 'data'], data, preset),
    explained(findOrigin, ['paths', 'wal'], wal),
    ...(paths.wrapper === undefined ? [] : [explained(findOrigin, ['paths', 'wrapper'], paths.wrapper)]),
  ]
}

function backupOf({ backup, noBackup }: Cluster, findOrigin: FindOrigin): Explained[] {
  if (noBackup === 'off') return [explained(findOrigin, ['backup'], false)]
  if (backup === undefined) return []
  const { everyS, testS = null, journalS, directory, metricsDirectory, copyWith = null, secrets } = backup
  const secretSources = Object.entries(secrets).map(([name, source]) => [name, secretText(source)])
  return [
    ...explainValues(findOrigin, ['backup'], {
      every: `${everyS}s`,
      test: testS === null ? false : `${testS}s`,
      journal: journalS === undefined ? null : `${journalS}s`,
      directory,
      metricsDirectory,
      copyWith,
    }),
    ...plainValues(findOrigin, 'backup', backup),
    ...explainValues(findOrigin, ['backup', 'secrets'], Object.fromEntries(secretSources) as Record<string, string>),
  ]
}

function authOf({ auth }: Cluster, findOrigin: FindOrigin): Explained[] {
  if (auth === undefined) return []
  return [
    ...explainValues(findOrigin, ['auth', 'root'], {
      password: auth.root === undefined ? 'none' : secretText(auth.root.password),
    }),
    ...explainValues(findOrigin, ['auth'], { tokenTtl: auth.tokenTtl ?? defaultTokenTtl }),
    ...plainValues(findOrigin, 'auth', auth),
    ...Object.entries(auth.roles).flatMap(([name, role]) =>
      Object.entries(role).map(([access, keyRanges]) =>
        explained(
          findOrigin,
          ['auth', 'roles', name, access],
          keyRanges.map((range) => (typeof range === 'string' && range !== '' ? range : JSON.stringify(range))),
        ),
      ),
    ),
    ...Object.entries(auth.users).flatMap(([name, { roles, password = 'none' }]) =>
      explainValues(findOrigin, ['auth', 'users', name], {
        roles,
        password: typeof password === 'string' ? password : secretText(password),
      }),
    ),
  ]
}
