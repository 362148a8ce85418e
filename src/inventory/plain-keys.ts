import { isRecord } from '#base/is-record.ts'
import type { AuthOptions, BackupOptions, Inventory, NodeOptions, ServiceOptions, TlsOptions } from './define.ts'
import { defaults } from './schema.ts'

/**
 * The parts of an inventory that can have plain keys. A key is plain if it needs no conversion: its value reaches
 * `Cluster`, and the output of the command `inventory`, as the user wrote it or with its default. To add such a key,
 * only its type (define.ts) and its check (schema.ts) are needed.
 */
export interface Sections {
  inventory: Inventory
  node: NodeOptions
  tls: TlsOptions
  service: ServiceOptions
  backup: BackupOptions
  auth: AuthOptions
}

/** The keys that are not plain: cluster.ts converts them, model.ts has their types, and explain/ prints them. */
const converted = {
  inventory: [
    'cluster',
    'version',
    'nodes',
    'ssh',
    'binaries',
    'settings',
    'tls',
    'paths',
    'service',
    'backup',
    'auth',
    'state',
  ],
  node: ['address', 'peer', 'client', 'sans', 'ssh', 'settings', 'paths'],
  tls: ['clientCertAuth', 'ipAddresses', 'revoked', 'subject', 'sans', 'clients', 'pki', 'signer'],
  service: [],
  backup: ['every', 'test', 'journal', 'directory', 'metricsDirectory', 'copyWith', 'secrets'],
  auth: ['root', 'roles', 'users', 'tokenTtl'],
} as const satisfies { [S in keyof Sections]: readonly (keyof Sections[S])[] }

/** The plain keys of a section in `Cluster`. */
export type Plain<S extends keyof Sections> = Filled<
  Omit<Sections[S], (typeof converted)[S][number]>,
  (typeof defaults)[S]
>

/** Makes the keys that have a default required, at any depth. */
type Filled<T, Defaults> =
  Defaults extends Record<string, unknown>
    ? Omit<T, keyof Defaults> & {
        [K in keyof T as K & keyof Defaults]-?: Filled<NonNullable<T[K]>, Defaults[K & keyof Defaults]>
      }
    : T

export function isPlain(section: keyof Sections, key: string): boolean {
  return !converted[section].some((each) => each === key)
}

/** Returns the plain keys of a section that the user has written, with the defaults of those that are missing. */
export function plainOf<S extends keyof Sections>(section: S, written: Sections[S]): Plain<S> {
  const plain = Object.fromEntries(Object.entries(written).filter(([key]) => isPlain(section, key)))
  return filled(plain, structuredClone(defaults[section])) as Plain<S>
}

function filled(written: unknown, byDefault: unknown): unknown {
  if (!isRecord(written) || !isRecord(byDefault)) return written ?? byDefault
  const keys = Object.keys({ ...byDefault, ...written })
  return Object.fromEntries(keys.map((key) => [key, filled(written[key], byDefault[key])]))
}
