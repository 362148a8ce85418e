import { scrypt as nativeScrypt } from 'node:crypto'
import { promisify } from 'node:util'

/**
 * Returns 32 bytes, at the default costs of Node.js. In FIPS mode, OpenSSL has no scrypt. Another hash is no way out,
 * because hosts and `pki/` store the result, which all controllers must reproduce.
 */
export async function scrypt(password: string, salt: string): Promise<Buffer> {
  try {
    return await promisify<string, string, number, Buffer>(nativeScrypt)(password, salt, 32)
  } catch {
    const { scryptAsync } = await import('@noble/hashes/scrypt.js')
    return Buffer.from(await scryptAsync(password, salt, { N: 16_384, r: 8, p: 1, dkLen: 32 }))
  }
}
