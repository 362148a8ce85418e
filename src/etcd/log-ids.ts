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
  let offset = 0
  while (offset + 8 <= bytes.length) {
    // Each record follows 8 bytes: the lower 7 are its length, and the highest counts its padding to a multiple of 8.
    const length = bytes.readUIntLE(offset, 6)
    const padding = bytes.readUInt8(offset + 7) & 0x07
    const record = fieldsOf(bytes.subarray(offset + 8, offset + 8 + length))
    if (length === 0 || record === undefined) return undefined
    // Field 1 of a record is its type, and field 3 its data.
    if (record.get(1) === metadataRecord) return idsOf(record.get(3))
    offset += 8 + length + padding
  }
  return undefined
}

const metadataRecord = 1n

function idsOf(data: Value | undefined): LogIds | undefined {
  const fields = data instanceof Buffer ? fieldsOf(data) : undefined
  const member = fields?.get(1)
  const cluster = fields?.get(2)
  if (typeof member !== 'bigint' || typeof cluster !== 'bigint') return undefined
  return { clusterId: cluster.toString(16), memberId: member.toString(16) }
}

type Value = bigint | Buffer

/** Returns the numbers and byte strings of a protobuf message by field number. */
function fieldsOf(message: Buffer): Map<number, Value> | undefined {
  const fields = new Map<number, Value>()
  let offset = 0
  const readVarint = (): bigint | undefined => {
    let value = 0n
    for (let shift = 0n; offset < message.length && shift < 64n; shift += 7n) {
      const byte = message.readUInt8(offset)
      offset += 1
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return BigInt.asUintN(64, value)
    }
    return undefined
  }
  while (offset < message.length) {
    const key = readVarint()
    const value = readVarint()
    if (key === undefined || value === undefined) return undefined
    const field = Number(key >> 3n)
    const wireType = key & 7n
    // Wire type 0 is a number. Wire type 2 is a byte string, and `value` is then its length.
    if (wireType === 0n) fields.set(field, value)
    else if (wireType === 2n && offset + Number(value) <= message.length) {
      fields.set(field, message.subarray(offset, offset + Number(value)))
      offset += Number(value)
    } else return undefined
  }
  return fields
}
