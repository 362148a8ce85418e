import { etcdApi } from './etcd-api.ts'
import type { EtcdApi } from './etcd-api.ts'
import { CallError } from './grpc.ts'
import type { Tls } from './grpc.ts'
import type { OperationRecord } from './history.ts'

/** A member with two addresses, such as http and https or old and new, has two endpoints with the same name. */
export interface Endpoint {
  name: string
  url: string
}

export interface Clients {
  endpoints: Endpoint[]
  tls?: Tls
}

export interface Target {
  name: string
  api: EtcdApi
  /** The endpoint has failed, so others are tried first until this time. */
  avoidUntilMs: number
}

/** The state that writers and readers share. */
export interface Recording {
  history: OperationRecord[]
  clusterIds: Set<string>
  /** The last keys that were written only once. */
  lately: string[]
  targets: Target[]
  stopping: boolean
  /** A factor for the number of operations a second. */
  rate: number
  /** The timeout of one request. */
  attemptMs: number
  nowMs(): number
}

/** The usual timeout is short, because a write to a lost leader gets no answer, and gaps cannot be measured more precisely than this. */
export function newRecording(clients: Clients, rate: number, attemptMs = 500): Recording {
  const began = performance.now()
  return {
    history: [],
    clusterIds: new Set(),
    lately: [],
    targets: targetsOf(clients),
    stopping: false,
    rate,
    attemptMs,
    nowMs: () => performance.now() - began,
  }
}

export function targetsOf({ endpoints, tls }: Clients): Target[] {
  return endpoints.map(({ name, url }) => ({ name, api: etcdApi(url, tls), avoidUntilMs: 0 }))
}

export async function ask<T extends { clusterId: string }>(
  { nowMs, clusterIds }: Recording,
  target: Target,
  call: (api: EtcdApi) => Promise<T>,
): Promise<T | CallError> {
  try {
    const answer = await call(target.api)
    target.avoidUntilMs = 0
    clusterIds.add(answer.clusterId)
    return answer
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    target.avoidUntilMs = nowMs() + 1000
    return error
  }
}
