/**
 * Finds the first version in a Go program that begins with `start`, or undefined. Go stores its strings in a row,
 * without an end mark: "3.6.1" in that row may be the beginning of "3.6.14". Only the length that is stored beside the
 * pointer to a string shows where it ends.
 */
export function goVersion(program: Buffer, start: string): string | undefined {
  // Byte 5 of the ELF header gives the byte order.
  const isLittleEndian = program[5] === 1
  const view = new DataView(program.buffer, program.byteOffset, program.length)
  // The file as 64-bit words, in which to search for the pointer. A rest of less than 8 bytes is cut off.
  const words = new BigUint64Array(program.buffer.slice(program.byteOffset, program.byteOffset + (program.length & ~7)))
  const expected = new BigUint64Array(1)
  let fileOffset = program.indexOf(start)
  // Try only the first matches: the version string comes first, followed by hundreds of source paths that also contain
  // it.
  for (let tried = 0; fileOffset !== -1 && tried < 10; tried++, fileOffset = program.indexOf(start, fileOffset + 1)) {
    const address = addressOf(view, fileOffset, isLittleEndian)
    if (address === undefined) continue
    // Write the address in the program's byte order, so that it compares equal to the word in the file.
    new DataView(expected.buffer).setBigUint64(0, address, isLittleEndian)
    const pointer = words.indexOf(expected[0] ?? 0n)
    if (pointer === -1 || pointer + 1 === words.length) continue
    const length = view.getBigUint64(pointer * 8 + 8, isLittleEndian)
    const text = program.toString('latin1', fileOffset, fileOffset + Math.min(Number(length), 32))
    if (/^\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+)?$/.test(text)) return text
  }
  return undefined
}

/** Where a byte of the file is in memory while the program runs, by the program's table of segments. */
function addressOf(view: DataView, fileOffset: number, isLittleEndian: boolean): bigint | undefined {
  const number = (position: number): bigint => view.getBigUint64(position, isLittleEndian)
  // The ELF64 header has the position of that table at byte 32, the size of an entry at 54, and their number at 56. An
  // entry has the segment's offset in the file at byte 8, its address at 16, and its length at 32.
  const size = view.getUint16(54, isLittleEndian)
  const count = view.getUint16(56, isLittleEndian)
  for (let index = 0; index < count; index++) {
    const segment = Number(number(32)) + index * size
    if (segment + 40 > view.byteLength) return undefined
    const offset = number(segment + 8)
    const address = number(segment + 16)
    const length = number(segment + 32)
    if (BigInt(fileOffset) >= offset && BigInt(fileOffset) < offset + length)
      return address + BigInt(fileOffset) - offset
  }
  return undefined
}
