import type { Secret } from '#base/secret.ts'
import { authRequest, type AuthChange } from './auth-changes.ts'
import { failedWith, KvError, reasonOf } from './errors.ts'
import type { Call, Grpc } from './grpc.ts'
import { rangeAnswer, rangeRequest, txnAnswer, txnRequest, watchAnswer, watchRequest } from './messages.ts'
import type { RangeAnswer, RangeOptions, TxnAnswer } from './messages.ts'
import {
  allKeys,
  isInRange,
  prefixRange,
  type KeyEvent,
  type KeyRange,
  type KeyValue,
  type Transaction,
} from './model.ts'
import type { Field, Message } from './protobuf.ts'

/** Calls etcd's API for keys, leases and users. etcd applies overlapping calls in any order. Failures are `KvError`s. */
export class KvClient {
  readonly #grpc: Grpc
  readonly #passwords: readonly Secret<Uint8Array>[]
  #token: Promise<string> | undefined

  /** `passwords`: those to try for the user root, if etcd asks for a user. */
  constructor(grpc: Grpc, passwords: readonly Secret<Uint8Array>[] = []) {
    this.#grpc = grpc
    this.#passwords = passwords
  }

  close(): void {
    this.#grpc.close()
  }

  async range(range: KeyRange, options: RangeOptions = {}): Promise<RangeAnswer> {
    const mostBytes = (options.limit ?? 0) > 1 ? { mostBytes: 8 * pageBytes } : {}
    const request = rangeRequest(range, options)
    return rangeAnswer(await this.#call({ method: 'KV/Range', what: 'read keys', request, ...mostBytes }))
  }

  /** Reads single keys with one request. etcd accepts as many as `max-txn-ops`. */
  async getAll(keys: readonly Buffer[]): Promise<KeyValue[]> {
    // The guard never holds.
    const guards = [{ key: allKeys.key, modRevision: Number.MAX_SAFE_INTEGER }]
    const request = txnRequest({ guards, writes: [], otherwise: keys })
    return txnAnswer(await this.#call({ method: 'KV/Txn', what: 'read keys', request, mostBytes: 8 * pageBytes })).found
  }

  /** The newest revision and the ID of the cluster. */
  head(): Promise<Pick<RangeAnswer, 'revision' | 'clusterId'>> {
    return this.range({ key: allKeys.key }, { countOnly: true })
  }

  /**
   * Reads a range at one revision, in key order. Pages are small, because the member holds each one in memory. For each
   * page, etcd counts all keys up to the end of the request, so a large range is read in parts that end earlier.
   */
  async *pages(range: KeyRange, options: Pick<RangeOptions, 'revision' | 'keysOnly'> = {}): AsyncGenerator<KeyValue[]> {
    let [key, limit, revision] = [range.key, 16, options.revision]
    /** The ends of the parts that contain `key`, the nearest last. */
    const ends: Buffer[] = []
    for (;;) {
      const end = ends.at(-1)
      const part = { ...range, key, ...(end && { end }) }
      const page = await this.range(part, { ...options, revision, limit }).catch((error: unknown) => {
        if (!failedWith(error, 'answer-too-large') || limit === 1) throw error
      })
      if (page === undefined) {
        limit = Math.ceil(limit / 8)
        continue
      }
      revision ??= page.revision
      const last = page.kvs.at(-1)
      if (last !== undefined) yield page.kvs
      if (last === undefined || !page.more) {
        if (end === undefined) return
        key = end
        ends.pop()
        continue
      }
      key = Buffer.concat([last.key, Buffer.of(0)])
      const nearer = page.count > mostInPart ? nearerEnd(part, last.key) : undefined
      if (nearer !== undefined) ends.push(nearer)
      const sizeBytes = page.kvs.reduce((sum, each) => sum + each.key.length + each.value.length, 0)
      limit = Math.min(mostInPage, 8 * limit, Math.ceil((limit * pageBytes) / sizeBytes))
    }
  }

  /** Writes one key and returns the new revision. A plain put accepts a slightly larger value than a transaction. */
  async put(key: Buffer, value: Buffer): Promise<number> {
    // oxfmt-ignore
    const request: Field[] = [[1, key], [2, value]]
    return (await this.#call({ method: 'KV/Put', what: 'write a key', request })).message(1).number(3)
  }

  async txn(transaction: Transaction): Promise<TxnAnswer> {
    return txnAnswer(await this.#call({ method: 'KV/Txn', what: 'write keys', request: txnRequest(transaction) }))
  }

  /**
   * Reads all changes of these revisions, in their order, and never splits a revision. It watches all keys, because
   * only then the last revision is certain to appear and show the end.
   */
  async *events(from: number, to: number): AsyncGenerator<KeyEvent[]> {
    if (from > to) return
    // A watch cannot be repeated after a login, so log in before it.
    await this.head()
    const call = { method: 'Watch/Watch', what: 'read the history', request: watchRequest(allKeys, from) }
    for await (const answer of this.#grpc.answers({ ...call, token: await this.#token, staysOpen: true })) {
      const { events, compacted, refusal } = watchAnswer(answer)
      const facts = { host: this.#grpc.host, tried: call.what }
      if (compacted > 0)
        throw new KvError({ ...facts, reason: 'compacted', compacted, answered: `compacted at revision ${compacted}` })
      if (refusal !== undefined) throw new KvError({ ...facts, reason: reasonOf(0, refusal), answered: refusal })
      const wanted = events.filter(({ modRevision }) => modRevision <= to)
      if (wanted.length > 0) yield wanted
      if ((events.at(-1)?.modRevision ?? 0) >= to) return
    }
    throw this.#grpc.failure(call, 'disconnected', 'the watch has ended')
  }

  async grantLease(id: bigint, ttlS: number): Promise<void> {
    // oxfmt-ignore
    await this.#lease('LeaseGrant', 'grant a lease', [[1, ttlS], [2, id]])
  }

  async revokeLease(id: bigint): Promise<void> {
    await this.#lease('LeaseRevoke', 'revoke a lease', [[1, id]])
  }

  /** The TTL with which the lease was granted, in seconds. Undefined if the lease does not exist. */
  async leaseTtl(id: bigint): Promise<number | undefined> {
    return (await this.#lease('LeaseTimeToLive', 'read a lease', [[1, id]])).number(4) || undefined
  }

  async leasedKeys(id: bigint): Promise<Buffer[]> {
    // oxfmt-ignore
    return (await this.#lease('LeaseTimeToLive', 'read the keys of a lease', [[1, id], [2, true]])).allBytes(5)
  }

  async leases(): Promise<bigint[]> {
    return (await this.#lease('LeaseLeases', 'list the leases', [])).each(2, (lease) => lease.bigint(1))
  }

  async users(): Promise<string[]> {
    return (await this.#auth('UserList', 'list the users')).texts(2)
  }

  async roles(): Promise<string[]> {
    return (await this.#auth('RoleList', 'list the roles')).texts(2)
  }

  async rolesOf(user: string): Promise<string[]> {
    return (await this.#auth('UserGet', `read the user ${user}`, [[1, Buffer.from(user)]])).texts(2)
  }

  /** `type`: 0 to read, 1 to write, 2 for both. */
  async permissionsOf(role: string): Promise<{ type: number; key: Buffer; end: Buffer }[]> {
    const answer = await this.#auth('RoleGet', `read the role ${role}`, [[1, Buffer.from(role)]])
    return answer.each(2, (each) => ({ type: each.number(1), key: each.bytes(2), end: each.bytes(3) }))
  }

  async changeAuth(change: AuthChange): Promise<void> {
    await this.#auth(change.method, 'change users and roles', authRequest(change))
  }

  #auth(method: string, what: string, request: readonly Field[] = []): Promise<Message> {
    return this.#call({ method: `Auth/${method}`, what, request })
  }

  #lease(method: string, what: string, request: readonly Field[]): Promise<Message> {
    return this.#call({ method: `Lease/${method}`, what, request })
  }

  /** Logs in only if etcd asks for it, and again after the token has expired. */
  async #call(call: Call): Promise<Message> {
    const used = this.#token
    try {
      return await this.#grpc.one({ ...call, token: await used })
    } catch (error) {
      if (!failedWith(error, 'login-needed') || this.#passwords.length === 0) throw error
      if (this.#token === used) this.#token = this.#logIn()
      return this.#grpc.one({ ...call, token: await this.#token })
    }
  }

  async #logIn(): Promise<string> {
    let failure: unknown
    for (const password of this.#passwords) {
      // oxfmt-ignore
      const request: Field[] = [[1, Buffer.from('root')], [2, password.reveal()]]
      try {
        return (await this.#grpc.one({ method: 'Auth/Authenticate', what: 'log in as root', request }))
          .bytes(2)
          .toString()
      } catch (error) {
        failure = error
        if (!failedWith(error, 'login-rejected')) break
      }
    }
    this.#token = undefined
    throw failure
  }
}

const pageBytes = 4 * 2 ** 20
const mostInPage = 1000
const mostInPart = 16 * mostInPage

/** The end of the shortest prefix of the key that ends within the range. */
function nearerEnd(range: KeyRange, key: Buffer): Buffer | undefined {
  for (let length = 1; length <= key.length; length++) {
    const { end } = prefixRange(key.subarray(0, length))
    if (end !== undefined && end.compare(key) > 0 && isInRange(range, end)) return end
  }
  return undefined
}
