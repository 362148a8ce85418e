import { open } from 'node:fs/promises'

import { DeployError } from '#base/errors.ts'
import type { Architecture } from '#inventory/model.ts'

/** The fields of an ELF header that identify an architecture. */
const machines: Record<Architecture, { machine: number; littleEndian: boolean }> = {
  amd64: { machine: 62, littleEndian: true },
  arm64: { machine: 183, littleEndian: true },
  ppc64le: { machine: 21, littleEndian: true },
  s390x: { machine: 22, littleEndian: false },
}

/** Refuses a file that cannot run on the hosts, before it is sent. */
export async function checkElf(path: string, name: string, arch: Architecture): Promise<void> {
  const header = await readHead(path)
  const actualArch = builtFor(header)
  if (actualArch === arch) return
  throw new DeployError({
    code: 'wrong-architecture',
    message: `${name} is ${actualArch === undefined ? 'not a 64-bit Linux program' : `built for ${actualArch}`}; these hosts are ${arch}`,
    tried: `read the ELF header of ${path}`,
    answered: `first bytes: ${header.toString('hex').replace(/(..)(?=.)/g, '$1 ') || 'none, the file is empty'}`,
    next: `Use binaries for ${arch}; if hosts have different architectures, set one source for each in \`binaries\`.`,
  })
}

function builtFor(header: Buffer): Architecture | undefined {
  // The header begins with "\x7fELF". Byte 4 is 2 for 64 bits, byte 5 is 1 for little-endian, and bytes 18 and 19 name
  // the machine.
  const isElf64 = header.length >= 20 && header.readUInt32BE(0) === 0x7f454c46 && header[4] === 2
  if (!isElf64) return undefined
  const littleEndian = header[5] === 1
  const machine = littleEndian ? header.readUInt16LE(18) : header.readUInt16BE(18)
  const match = Object.entries(machines).find(
    ([, known]) => known.machine === machine && known.littleEndian === littleEndian,
  )
  return match?.[0] as Architecture | undefined
}

async function readHead(path: string): Promise<Buffer> {
  const file = await open(path)
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(20), 0, 20, 0)
    return buffer.subarray(0, bytesRead)
  } finally {
    await file.close()
  }
}
