/**
 * Finds the first version in a Go program that begins with `start`, or undefined. Go stores its strings in a row,
 * without an end mark: "3.6.1" in that row may be the beginning of "3.6.14". Only the length that is stored beside the
 * pointer to a string shows where it ends.
 */
export function goVersion(program: Buffer, start: string): string | undefined {
  const isLittleEndian = program[5] === 1
  const view = new DataView(program.buffer, program.byteOffset, program.length)
  const words = new BigUint64Array(program.buffer.slice(program.byteOffset, program.byteOffset + (program.length & ~7)))
  const expected = new BigUint64Array(1)
  let at = program.indexOf(start)
  // The string itself comes first. Paths of source files, which also hold the version, follow by the hundred.
  for (let tried = 0; at !== -1 && tried < 10; tried++, at = program.indexOf(start, at + 1)) {
    const address = addressOf(view, at, isLittleEndian)
    if (address === undefined) continue
    new DataView(expected.buffer).setBigUint64(0, address, isLittleEndian)
    const pointer = words.indexOf(expected[0] ?? 0n)
    if (pointer === -1 || pointer + 1 === words.length) continue
    const length = view.getBigUint64(pointer * 8 + 8, isLittleEndian)
    const text = program.toString('latin1', at, at + Math.min(Number(length), 32))
    if (/^\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+)?$/.test(text)) return text
  }
  return undefined
}

/** Where a byte of the file is in memory while the program runs, by the program's table of segments. */
function addressOf(view: DataView, at: number, isLittleEndian: boolean): bigint | undefined {
  const number = (place: number): bigint => view.getBigUint64(place, isLittleEndian)
  const [size, count] = [view.getUint16(54, isLittleEndian), view.getUint16(56, isLittleEndian)]
  for (let index = 0; index < count; index++) {
    const segment = Number(number(32)) + index * size
    if (segment + 40 > view.byteLength) return undefined
    const [offset, address, length] = [number(segment + 8), number(segment + 16), number(segment + 32)]
    if (BigInt(at) >= offset && BigInt(at) < offset + length) return address + BigInt(at) - offset
  }
  return undefined
}
