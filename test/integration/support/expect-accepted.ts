import { expect } from 'vitest'

import { etcdApi } from '../../instruments/etcd-api.ts'
import type { Tls } from '../../instruments/grpc.ts'
import type { Clients } from '../../instruments/recorder.ts'
import { labHost, type NodeName } from '../../lab/lab.ts'

/** A rejected certificate ends the connection during the TLS handshake or right after it, not with a timeout or an answer of etcd. */
const byHandshake = /alert|ECONNRESET|EPIPE|connection ended|hang up/

export function clientUrl(host: NodeName): string {
  return `https://${labHost(host).address}:2379`
}

export function clientsWith(hosts: readonly NodeName[], tls: Tls): Clients {
  return { endpoints: hosts.map((name) => ({ name, url: clientUrl(name) })), tls }
}

/** Expects that every member accepts a new connection. */
export async function expectAccepted(hosts: readonly NodeName[], tls: Tls): Promise<void> {
  for (const host of hosts) await readOnce(host, tls)
}

export async function expectRefused(hosts: readonly NodeName[], tls: Tls, why = byHandshake): Promise<void> {
  for (const host of hosts) await expect(readOnce(host, tls), host).rejects.toThrow(why)
}

async function readOnce(host: NodeName, tls: Tls): Promise<void> {
  const api = etcdApi(clientUrl(host), tls)
  try {
    await api.range('any', {}, 3000)
  } finally {
    api.close()
  }
}
