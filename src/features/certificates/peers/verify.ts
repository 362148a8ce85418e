import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { adminName } from '#desired/certificate-requests.ts'
import type { Session } from '#session/session.ts'
import { proveRefused } from '../verify-refused.ts'

/** Verifies with TLS handshakes that the peer port of each member rejects the certificate of a client. */
export async function provePeerIsolation(session: Session): Promise<void> {
  const { cluster, emit } = session
  const store = await session.state.openPki()
  const client = store?.leaf(adminName, 'client')
  if (store === undefined || client === undefined) return
  const { refused, admitted, notSeen } = await proveRefused(session, client, ({ name, peer }) => {
    return { address: peer.address, port: peer.port, valid: store.leaf(memberLeafName(cluster, name), 'peer') }
  })
  for (const { host, why } of notSeen)
    emit({ type: 'warning', host, message: `could not check that its peer port rejects clients: ${why}` })
  if (admitted.length > 0)
    throw new DeployError({
      code: 'peer-port-open',
      message: `the peer port of ${admitted.join(', ')} still admits the certificates of clients`,
      tried: 'connect with the certificate of etcdctl',
      answered: 'the member accepted the connection',
      next: `to see whether members run with the settings of the inventory: ${suggest`status`}`,
    })
  if (refused.length > 0)
    emit({
      type: 'note',
      message: `verified: the peer port of ${refused.join(', ')} rejects the certificates of clients`,
    })
}
