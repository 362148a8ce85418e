import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'

/** After `unavailable` and `disconnected`, a write may have been applied or not. */
export type KvReason =
  | 'compacted'
  | 'future'
  | 'no-space'
  | 'too-large'
  | 'no-lease'
  | 'lease-exists'
  | 'login-needed'
  | 'login-rejected'
  | 'unavailable'
  | 'disconnected'
  | 'answer-too-large'
  | 'other'

export interface KvFailure {
  host: string
  tried: string
  reason: KvReason
  answered: string
  /** The revision of the last compaction. Only a watch reports it. */
  compacted?: number
}

/** A failed call of etcd's API. */
export class KvError extends DeployError {
  readonly reason: KvReason
  readonly compacted: number | undefined

  constructor({ reason, compacted, ...facts }: KvFailure) {
    const message = messages[reason] ?? 'etcd has rejected a request'
    const next =
      reason === 'no-space' ? `free space: ${suggest`space --reclaim`}` : `check the cluster: ${suggest`status`}`
    super({ ...facts, message, next })
    this.reason = reason
    this.compacted = compacted
  }
}

export function failedWith(error: unknown, ...reasons: KvReason[]): error is KvError {
  return error instanceof KvError && reasons.includes(error.reason)
}

/**
 * Classifies an error by its text, because many errors share a gRPC status. etcd's own client also compares these
 * texts.
 */
export function kvReason(status: number, text: string): KvReason {
  const known = reasons.find(([pattern]) => pattern.test(text))
  return known?.[1] ?? (status === deadlineExceeded || status === unavailable ? 'unavailable' : 'other')
}

const deadlineExceeded = 4
const unavailable = 14

const reasons: readonly [RegExp, KvReason][] = [
  [/required revision has been compacted/, 'compacted'],
  [/required revision is a future revision/, 'future'],
  [/database space exceeded/, 'no-space'],
  [/request is too large|too many operations in txn|received message larger than max/, 'too-large'],
  [/requested lease not found/, 'no-lease'],
  [/lease already exists/, 'lease-exists'],
  [
    /user name is empty|permission denied|invalid auth token|revision of auth store is old|revision in header is old/,
    'login-needed',
  ],
  [/authentication failed/, 'login-rejected'],
  [/too many requests|proposal dropped|context deadline exceeded/, 'unavailable'],
]

const messages: Partial<Record<KvReason, string>> = {
  compacted: 'etcd has compacted this revision',
  future: 'the cluster has not reached this revision',
  'no-space': 'the database has reached its quota',
  'login-needed': 'etcd does not accept etcd-deploy as its user root',
  'login-rejected': 'etcd rejects the password of its user root',
  unavailable: 'the member cannot serve requests at the moment',
  disconnected: 'the connection to the member has ended',
  'answer-too-large': 'an answer of etcd is too large for the controller',
}
