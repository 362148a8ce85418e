import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { unpackedPackages } from '../../lab/releases/unpacked.ts'

/** Decrypts a state with Debian's age, and unpacks it into the directory. */
export async function unpackWithAge(sealed: Buffer, passphrase: string, folder: string): Promise<void> {
  const age = await unpackedPackages('age', ['age'])
  if ('reason' in age) throw new Error(age.reason)
  writeFileSync(join(folder, 'state.age'), sealed)
  // age reads a passphrase only from a terminal.
  const command = `${age.folder}/usr/bin/age --decrypt --output state.tar.gz state.age`
  execFileSync('script', ['-qec', command, '/dev/null'], { cwd: folder, input: `${passphrase}\n`, timeout: 60_000 })
  execFileSync('tar', ['-xzf', 'state.tar.gz'], { cwd: folder })
}
