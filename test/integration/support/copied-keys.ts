import { get } from 'node:https'

import type { Tls } from '../../instruments/grpc.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'

export type CopiedKeys = Record<'server' | 'peer' | 'admin', Tls>

export async function copyKeys(host: NodeName): Promise<CopiedKeys> {
  const pairs = ['etcd/tls/server', 'etcd/tls/peer', 'etcd-admin/admin'].map(
    (path) => `/etc/${path}.crt /etc/${path}.key`,
  )
  const text = await hostOutput(
    host,
    `for file in /etc/etcd-admin/ca.crt ${pairs.join(' ')}; do cat $file; echo @; done`,
  )
  const [ca = '', ...files] = text.split('@\n')
  const pair = (at: number): Tls => ({ ca, cert: files[at] ?? '', key: files[at + 1] ?? '' })
  return { server: pair(0), peer: pair(2), admin: pair(4) }
}

/** Tries each key at both ports of each member, and names the combinations that work. */
export async function admittedKeys(keys: CopiedKeys, hosts: readonly NodeName[]): Promise<string[]> {
  const admitted: string[] = []
  for (const [kind, key] of Object.entries(keys))
    for (const port of [2379, 2380])
      admitted.push(...(await membersAdmitting(hosts, port, key)).map((host) => `${kind} at ${host}:${port}`))
  return admitted
}

/** Returns the members that answer to this key at the port. Any other failure than a rejection proves nothing. */
export async function membersAdmitting(hosts: readonly NodeName[], port: number, key: Tls): Promise<NodeName[]> {
  const answers = await Promise.all(
    hosts.map((host) => (port === 2380 ? admitsPeer(host, key) : admits(host, port, key))),
  )
  return hosts.filter((_, index) => answers[index])
}

function admits(host: NodeName, port: number, { cert, key }: Tls): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const options = { host: labHost(host).address, port, path: '/version', agent: false, rejectUnauthorized: false }
    get({ ...options, cert, key }, (answer) => {
      answer.resume()
      resolve(true)
    }).on('error', (error) => (/alert|ECONNRESET|EPIPE|hang up/.test(error.message) ? resolve(false) : reject(error)))
  })
}

/** The peer port admits a certificate only from an address that it names, and those of all members name 127.0.0.1. */
async function admitsPeer(host: NodeName, key: Tls): Promise<boolean> {
  const controller = labHost(host).address.replace(/\d+$/, '1')
  const rule = `INPUT -s ${controller} -p tcp --dport 2380 -j SNAT --to-source 127.0.0.1`
  await hostOutput(host, `iptables -t nat -A ${rule}`)
  try {
    return await admits(host, 2380, key)
  } finally {
    await hostOutput(host, `iptables -t nat -D ${rule}`)
  }
}
