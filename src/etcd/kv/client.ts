import type { Secret } from '#base/secret.ts'
import { authRequest, type AuthChange } from './auth-changes.ts'
import { failedWith, KvError, kvReason } from './errors.ts'
import type { Call, Grpc } from './grpc.ts'
import { rangeAnswer, rangeRequest, txnAnswer, txnRequest, watchAnswer, watchRequest } from './messages.ts'
import type { RangeAnswer, RangeOptions, TxnAnswer } from './messages.ts'
import { allKeys, type KeyEvent, type KeyRange, type KeyValue, type Transaction } from './model.ts'
import type { Field, ProtobufMessage } from './protobuf.ts'
import { RangeParts } from './range-parts.ts'

/**
 * Calls etcd's API for keys, leases and users. etcd applies overlapping calls in any order. Failures are `KvError`s.
 * The small numbers in requests (`[1, key]`) and answers (`.number(3)`) are the field numbers of etcd's rpc.proto.
 */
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
    // Only a request for several keys gets a size limit, because only that can be repeated with fewer keys.
    const sizeLimit = (options.limit ?? 0) > 1 ? { mostBytes: maxAnswerBytes } : {}
    const request = rangeRequest(range, options)
    return rangeAnswer(await this.#call({ method: 'KV/Range', what: 'read keys', request, ...sizeLimit }))
  }

  /** Reads single keys with one request. etcd accepts as many as `max-txn-ops`. */
  async getAll(keys: readonly Buffer[]): Promise<KeyValue[]> {
    // Use a comparison that always fails, so that the transaction runs its `otherwise` branch, which reads the keys.
    const guards = [{ key: allKeys.key, modRevision: Number.MAX_SAFE_INTEGER }]
    const request = txnRequest({ guards, writes: [], otherwise: keys })
    return txnAnswer(await this.#call({ method: 'KV/Txn', what: 'read keys', request, mostBytes: maxAnswerBytes }))
      .found
  }

  /** The newest revision and the ID of the cluster. */
  head(): Promise<Pick<RangeAnswer, 'revision' | 'clusterId'>> {
    return this.range({ key: allKeys.key }, { countOnly: true })
  }

  /** Reads a range at one revision, in key order. Pages are small, because the member holds each one in memory. */
  async *pages(range: KeyRange, options: Pick<RangeOptions, 'revision' | 'keysOnly'> = {}): AsyncGenerator<KeyValue[]> {
    let limit = keysInFirstPage
    let revision = options.revision
    const parts = new RangeParts(range)
    for (let part = parts.next; part !== undefined; part = parts.next) {
      const page = await this.range(part, { ...options, revision, limit }).catch((error: unknown) => {
        if (!failedWith(error, 'answer-too-large') || limit === 1) throw error
      })
      // The answer was too large: ask again for fewer keys.
      if (page === undefined) {
        limit = Math.ceil(limit / limitFactor)
        continue
      }
      revision ??= page.revision
      if (page.kvs.length > 0) yield page.kvs
      parts.advance(page)
      if (!page.more) continue
      const sizeBytes = page.kvs.reduce((sum, each) => sum + each.key.length + each.value.length, 0)
      // Aim at `pageBytes` for the next page, assuming that its keys are as large as these.
      limit = Math.min(maxKeysPerPage, limitFactor * limit, Math.ceil((limit * pageBytes) / sizeBytes))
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
   * Yields all changes from revision `from` to `to` in order. A large revision takes several batches, but no failure
   * comes between these. It watches all keys, because a narrower watch might get no event for the revision `to`, and
   * would then never end.
   */
  async *events(from: number, to: number): AsyncGenerator<KeyEvent[]> {
    if (from > to) return
    // `#call` logs in when etcd asks for it, but the watch bypasses `#call`. So make a cheap call first, to get a
    // token.
    await this.head()
    const call = { method: 'Watch/Watch', what: 'read the history', request: watchRequest(allKeys, from) }
    for await (const answer of this.#grpc.answers({ ...call, token: await this.#token, staysOpen: true })) {
      const { events, compacted, refusal } = watchAnswer(answer)
      const facts = { host: this.#grpc.host, tried: call.what }
      if (compacted > 0)
        throw new KvError({ ...facts, reason: 'compacted', compacted, answered: `compacted at revision ${compacted}` })
      if (refusal !== undefined) throw new KvError({ ...facts, reason: kvReason(0, refusal), answered: refusal })
      let batch: KeyEvent[] = []
      let reached = 0
      for (const event of events) {
        reached = event.modRevision
        if (reached > to) break
        if (batch.push(event) < eventsPerBatch) continue
        yield batch
        batch = []
      }
      if (batch.length > 0) yield batch
      if (reached >= to) return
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

  /** Tests a password. This client keeps its own login. */
  async acceptsLogin(user: string, password: Secret): Promise<boolean> {
    // oxfmt-ignore
    const request: Field[] = [[1, Buffer.from(user)], [2, Buffer.from(password.reveal())]]
    try {
      await this.#grpc.one({ method: 'Auth/Authenticate', what: `log in as ${user}`, request })
      return true
    } catch (error) {
      if (failedWith(error, 'login-rejected')) return false
      throw error
    }
  }

  #auth(method: string, what: string, request: readonly Field[] = []): Promise<ProtobufMessage> {
    return this.#call({ method: `Auth/${method}`, what, request })
  }

  #lease(method: string, what: string, request: readonly Field[]): Promise<ProtobufMessage> {
    return this.#call({ method: `Lease/${method}`, what, request })
  }

  /** Logs in only if etcd asks for it, and again after the token has expired. */
  async #call(call: Call): Promise<ProtobufMessage> {
    const usedToken = this.#token
    try {
      return await this.#grpc.one({ ...call, token: await usedToken })
    } catch (error) {
      if (!failedWith(error, 'login-needed') || this.#passwords.length === 0) throw error
      // An overlapping call may have started a new login already.
      if (this.#token === usedToken) this.#token = this.#logIn()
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
    // Forget the failed login, so that the next call tries again.
    this.#token = undefined
    throw failure
  }
}

/** The size at which pages aim. An answer above `maxAnswerBytes` is rejected. */
const pageBytes = 4 * 2 ** 20
const maxAnswerBytes = 8 * pageBytes
const eventsPerBatch = 1000
const keysInFirstPage = 16
/** The number of keys per page shrinks by this factor after a too large answer, and grows by at most this factor. */
const limitFactor = 8
const maxKeysPerPage = 1000
