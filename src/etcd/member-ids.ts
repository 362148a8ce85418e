import { createHash } from 'node:crypto'

/**
 * Computes the IDs of a new cluster and its members, in hexadecimal, before the first member starts. etcd derives them
 * only from the token and the peer URLs, in the same way since 3.0 (server/etcdserver/api/membership: computeMemberID,
 * genID).
 */
export function idsOfNewCluster(peerUrls: readonly string[], token: string): { clusterId: string; members: string[] } {
  const members = peerUrls.map((url) => idOf(url + token))
  const sorted = members.toSorted(Buffer.compare)
  return { clusterId: hex(idOf(Buffer.concat(sorted))), members: members.map(hex) }
}

/** The first eight bytes of the SHA-1. */
function idOf(input: string | Buffer): Buffer {
  return createHash('sha1').update(input).digest().subarray(0, 8)
}

function hex(id: Buffer): string {
  return id.readBigUInt64BE().toString(16)
}
