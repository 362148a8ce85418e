import { DeployError, usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { loginLayoutOf } from '#deployed/login/layout.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster, RevealSecret } from '#inventory/model.ts'
import { scrypt } from './scrypt.ts'

/** The content of a host's file with the password of root. */
export type PasswordFile = Secret<Uint8Array>

export interface PasswordSources {
  cluster: Cluster
  connections: ReadonlyMap<string, Connection>
  reveal: RevealSecret
  signal: AbortSignal
}

/** Returns the inventory's password of root, or the error that explains why it cannot be read. */
export async function declaredPassword({
  cluster,
  reveal,
  signal,
}: Omit<PasswordSources, 'connections'>): Promise<PasswordFile | DeployError> {
  const source = cluster.auth?.root?.password
  if (source === undefined) return new DeployError({ message: 'the inventory has no auth.root.password' })
  try {
    const password = await reveal(source)
    // The hosts use only the first line.
    if (password.reveal().split('\n', 1)[0]?.trim() === '')
      return usageError('the password of root is empty', 'provide it as auth.root.password says, on the first line')
    return await passwordFile(password, cluster.name)
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    return error
  }
}

/**
 * Reads the password file that one host stores, or returns undefined. The content bypasses the output of sudo, which
 * sudo may record.
 */
export async function passwordOnHost(
  { cluster, connections, signal }: Omit<PasswordSources, 'reveal'>,
  name: string,
): Promise<PasswordFile | undefined> {
  const connection = connections.get(name)
  if (connection?.kind !== 'connected') return undefined
  const chunks: Uint8Array[] = []
  const script = { text: '[ ! -f "$1" ] || cat -- "$1"', args: [loginLayoutOf(cluster).password] }
  const stdoutTo = (chunk: Uint8Array): void => void chunks.push(Buffer.from(chunk))
  try {
    await connection.host.run([script], { what: 'read the password of root', signal, timeoutMs: 10_000, stdoutTo })
  } catch (error) {
    if (signal.aborted || !(error instanceof DeployError)) throw error
    return undefined
  }
  const bytes = Buffer.concat(chunks)
  return bytes.length === 0 ? undefined : new Secret(bytes)
}

/**
 * Builds the file that hosts store: the password, and a slow hash of it. The file's checksum appears in scripts, which
 * sudo may record. The second line makes it slow to guess the password from that checksum.
 */
export async function passwordFile(password: Secret, salt: string): Promise<PasswordFile> {
  const hash = await scrypt(password.reveal(), salt)
  return new Secret(Buffer.from(`${password.reveal()}\n${hash.toString('hex')}\n`))
}
