import { BrokenMessage, encode, Message, type Field } from '../kv/protobuf.ts'
import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'
import { readMeta } from './bbolt-meta.ts'
import { replaceBuckets, type DatabasePatch } from './bbolt-patch.ts'
import { Database } from './bbolt.ts'
import { whole } from './changes.ts'
import { bucketsOf } from './snapshot-contents.ts'

/** The users and roles in a database. All releases store them alike: see `api/authpb/auth.proto` of etcd. */
export interface AuthStore {
  isOn: boolean
  /** Rises with each change, except with `auth enable`. */
  revision: number
  users: ReadonlyMap<string, StoredUser>
  roles: ReadonlyMap<string, readonly Permission[]>
}

export interface StoredUser {
  roles: readonly string[]
  /** Made by bcrypt. No password matches an empty one. */
  hash: string
  /** The user was created with `--no-password`. */
  takesNoPassword?: boolean
}

/** A permission as etcd stores it. An empty `end` means one key, and a zero byte means no end. */
export interface Permission {
  access: (typeof accesses)[number]
  key: Buffer
  end: Buffer
}

/** Reads only the few pages that have the users. Throws `BrokenDatabase`. */
export function readAuthStore(read: ReadBytes, sizeBytes: number): AuthStore {
  const database = new Database(read, readMeta(read, sizeBytes))
  const buckets = bucketsOf(database)
  const all = <T>(name: string, parse: (value: Buffer) => T): Map<string, T> => {
    const found = buckets.find((each) => each.name === name)
    if (found === undefined) throw new BrokenDatabase(`it has no bucket ${name}`)
    const records = new Map<string, T>()
    database.each(found.bucket, ({ key, sizeBytes: size, value }) => {
      if (size > largestRecord) throw new BrokenDatabase('one of its users or roles is too large')
      records.set(key.toString(), parse(whole(size, value)))
    })
    return records
  }
  try {
    const settings = all('auth', (value) => value)
    const revision = Number(`0x0${settings.get('authRevision')?.toString('hex') ?? ''}`)
    if (revision > 2 ** 52) throw new BrokenDatabase('the revision of its users is too large')
    const isOn = settings.get('authEnabled')?.[0] === 1
    return { isOn, revision, users: all('authUsers', userIn), roles: all('authRoles', permissionsIn) }
  } catch (error) {
    throw error instanceof BrokenMessage ? new BrokenDatabase(error.message) : error
  }
}

/** Returns the pages that give a database these users and roles instead of its own. */
export function authPatch(read: ReadBytes, sizeBytes: number, store: AuthStore): DatabasePatch {
  const revision = Buffer.alloc(8)
  revision.writeBigUInt64BE(BigInt(store.revision))
  return replaceBuckets(read, sizeBytes, {
    auth: Object.entries({ authEnabled: Buffer.of(Number(store.isOn)), authRevision: revision }),
    authRoles: [...store.roles].map(([name, permissions]) => [name, roleRecord(name, permissions)]),
    authUsers: [...store.users].map(([name, user]) => [name, userRecord(name, user)]),
  })
}

/** In the order of etcd's numbers for them. */
const accesses = ['read', 'write', 'readWrite'] as const
const largestRecord = 16 * 2 ** 20

function userIn(value: Buffer): StoredUser {
  const user = new Message(value)
  const [hash, roles] = [user.bytes(2).toString('latin1'), user.allBytes(3).map(String)]
  return { roles, hash, ...(user.message(4).number(1) === 1 && { takesNoPassword: true }) }
}

function permissionsIn(value: Buffer): Permission[] {
  return new Message(value).each(2, (permission) => {
    const access = accesses[permission.number(1)]
    if (access === undefined) throw new BrokenDatabase('one of its roles is damaged')
    return { access, key: permission.bytes(2), end: permission.bytes(3) }
  })
}

/** etcd finds roles and permissions by a binary search, so both must be sorted. */
function userRecord(name: string, { hash, roles, takesNoPassword }: StoredUser): Buffer {
  const sorted = roles.map((role) => Buffer.from(role)).toSorted((a, b) => a.compare(b))
  return encode([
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
  return encode([[1, Buffer.from(name)], ...fields])
}
