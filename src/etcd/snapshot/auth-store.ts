import { BrokenMessage, encodeProtobuf, ProtobufMessage, type Field } from '../kv/protobuf.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { replaceBuckets, type DatabasePatch, type Records } from './bbolt-patch.ts'
import { BboltDatabase } from './bbolt.ts'
import { joinPieces } from './changes.ts'
import { bucketsOf } from './snapshot-contents.ts'

/**
 * The users and roles in etcd's database. All releases store them alike, as the protobuf messages of etcd's
 * `api/authpb/auth.proto`, whose field numbers appear in this file.
 */
export interface AuthStore {
  isOn: boolean
  /** Rises with each change, except with `auth enable`. */
  revision: number
  users: ReadonlyMap<string, StoredUser>
  roles: ReadonlyMap<string, readonly Permission[]>
}

export interface StoredUser {
  roles: readonly string[]
  /** The bcrypt hash of the password. No password matches an empty one. */
  hash: string
  /** The user was created with `--no-password`. */
  takesNoPassword?: boolean
}

/** A permission for the keys from `key` up to `end`. An empty `end` means only that key, and a zero byte no limit. */
export interface Permission {
  access: (typeof accesses)[number]
  key: Buffer
  end: Buffer
}

/** Reads the users and roles from etcd's database file (bbolt), and only their pages. Throws `BrokenDatabase`. */
export function readAuthStore(read: ReadBytes, sizeBytes: number): AuthStore {
  const database = new BboltDatabase(read, readMeta(read, sizeBytes))
  const buckets = bucketsOf(database)
  const readBucket = <T>(name: string, parse: (value: Buffer) => T): Map<string, T> => {
    const namedBucket = buckets.find((each) => each.name === name)
    if (namedBucket === undefined) throw new BrokenDatabase(`it has no bucket ${name}`)
    const records = new Map<string, T>()
    database.each(namedBucket.bucket, ({ key, sizeBytes: size, value }) => {
      if (size > largestRecord) throw new BrokenDatabase('one of its users or roles is too large')
      records.set(key.toString(), parse(joinPieces(size, value)))
    })
    return records
  }
  try {
    const settings = readBucket('auth', (value) => value)
    // The revision is stored big-endian. The leading 0 makes a missing one count as zero.
    const revision = Number(`0x0${settings.get('authRevision')?.toString('hex') ?? ''}`)
    if (revision > largestRevision) throw new BrokenDatabase('the revision of its users is too large')
    const isOn = settings.get('authEnabled')?.[0] === 1
    return { isOn, revision, users: readBucket('authUsers', userIn), roles: readBucket('authRoles', permissionsIn) }
  } catch (error) {
    throw error instanceof BrokenMessage ? new BrokenDatabase(error.message) : error
  }
}

/** Returns the pages that give a database these users and roles instead of its own. */
export function authPatch(read: ReadBytes, sizeBytes: number, store: AuthStore): DatabasePatch {
  const revision = Buffer.alloc(8)
  revision.writeBigUInt64BE(BigInt(store.revision))
  return replaceBuckets(read, sizeBytes, {
    auth: sorted(Object.entries({ authEnabled: Buffer.of(Number(store.isOn)), authRevision: revision })),
    authRoles: sorted([...store.roles].map(([name, permissions]) => [name, roleRecord(name, permissions)])),
    authUsers: sorted([...store.users].map(([name, user]) => [name, userRecord(name, user)])),
  })
}

function sorted(records: readonly [name: string, value: Buffer][]): Records {
  return records.map(([name, value]) => [Buffer.from(name), value] as const).toSorted(([a], [b]) => a.compare(b))
}

/** In the order of etcd's numbers for them. */
const accesses = ['read', 'write', 'readWrite'] as const
const largestRecord = 16 * 2 ** 20
/** Leaves room to raise the revision within JavaScript's safe integers. */
const largestRevision = 2 ** 52

function userIn(value: Buffer): StoredUser {
  const user = new ProtobufMessage(value)
  // A user has 1 name, 2 password hash, 3 roles, and 4 options, in which 1 is `no_password`.
  const hash = user.bytes(2).toString('latin1')
  const roles = user.allBytes(3).map(String)
  return { roles, hash, ...(user.message(4).number(1) === 1 && { takesNoPassword: true }) }
}

function permissionsIn(value: Buffer): Permission[] {
  // A role has 1 name and 2 permissions. A permission has 1 type, 2 key, 3 end of the range.
  return new ProtobufMessage(value).each(2, (permission) => {
    const access = accesses[permission.number(1)]
    if (access === undefined) throw new BrokenDatabase('one of its roles is damaged')
    return { access, key: permission.bytes(2), end: permission.bytes(3) }
  })
}

/** etcd finds roles and permissions by a binary search, so both must be sorted. */
function userRecord(name: string, { hash, roles, takesNoPassword }: StoredUser): Buffer {
  const sorted = roles.map((role) => Buffer.from(role)).toSorted((a, b) => a.compare(b))
  return encodeProtobuf([
    [1, Buffer.from(name)],
    [2, Buffer.from(hash, 'latin1')],
    ...sorted.map((role): Field => [3, role]),
    [4, [[1, takesNoPassword]]],
  ])
}

function roleRecord(name: string, permissions: readonly Permission[]): Buffer {
  const sorted = permissions.toSorted((a, b) => a.key.compare(b.key))
  // oxfmt-ignore
  const fields = sorted.map(({ access, key, end }): Field => [2, [[1, accesses.indexOf(access)], [2, key], [3, end]]])
  return encodeProtobuf([[1, Buffer.from(name)], ...fields])
}
