import { get } from 'node:https'

import type { Tls } from '../../instruments/grpc.ts'
import { labHost, type NodeName } from '../../lab/lab.ts'

/** Returns the members that give their member list to this client at the peer port. */
export async function admittingAtPeerPort(hosts: readonly NodeName[], { cert, key }: Tls): Promise<NodeName[]> {
  const answers = hosts.map(
    (host) =>
      new Promise<NodeName[]>((resolve, reject) => {
        const options = { host: labHost(host).address, port: 2380, path: '/members', agent: false }
        get({ ...options, cert, key, rejectUnauthorized: false }, (answer) => {
          answer.resume()
          resolve(answer.statusCode === 200 ? [host] : [])
          // A member that is down proves nothing.
        }).on('error', (error: NodeJS.ErrnoException) => (error.code === 'ECONNREFUSED' ? reject(error) : resolve([])))
      }),
  )
  return (await Promise.all(answers)).flat()
}
