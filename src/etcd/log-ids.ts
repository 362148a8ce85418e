/** The IDs of the cluster and the member of a write-ahead log, in hexadecimal. */
export interface LogIds {
  clusterId: string
  memberId: string
}

/**
 * Reads the IDs from the first bytes of a log file. Each file begins with a checksum record and a metadata record,
 * since etcd 2.0 (server/storage/wal: encoder.go, walpb/record.proto). Returns undefined for bytes in any other form.
 */
export function readLogIds(log: Uint8Array): LogIds | undefined {
  const bytes = Buffer.from(log)
  let at = 0
  while (at + 8 <= bytes.length) {
    // The lower 7 bytes are the length; the highest one counts the bytes that fill the record up to 8.
    const length = bytes.readUIntLE(at, 6)
    const filler = bytes.readUInt8(at + 7) & 0x07
    const record = fieldsOf(bytes.subarray(at + 8, at + 8 + length))
    if (length === 0 || record === undefined) return undefined
    if (record.get(1) === metadataRecord) return idsOf(record.get(3))
    at += 8 + length + filler
  }
  return undefined
}

const metadataRecord = 1n

function idsOf(data: Value | undefined): LogIds | undefined {
  const fields = data instanceof Buffer ? fieldsOf(data) : undefined
  const [member, cluster] = [fields?.get(1), fields?.get(2)]
  if (typeof member !== 'bigint' || typeof cluster !== 'bigint') return undefined
  return { clusterId: cluster.toString(16), memberId: member.toString(16) }
}

type Value = bigint | Buffer

/** Returns the numbers and byte strings of a protobuf message by field number. */
function fieldsOf(message: Buffer): Map<number, Value> | undefined {
  const fields = new Map<number, Value>()
  let at = 0
  const number = (): bigint | undefined => {
    let value = 0n
    for (let shift = 0n; at < message.length && shift < 64n; shift += 7n) {
      const byte = message.readUInt8(at)
      at += 1
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return BigInt.asUintN(64, value)
    }
    return undefined
  }
  while (at < message.length) {
    const [key, value] = [number(), number()]
    if (key === undefined || value === undefined) return undefined
    const [field, kind] = [Number(key >> 3n), key & 7n]
    if (kind === 0n) fields.set(field, value)
    else if (kind === 2n && at + Number(value) <= message.length) {
      fields.set(field, message.subarray(at, at + Number(value)))
      at += Number(value)
    } else return undefined
  }
  return fields
}
