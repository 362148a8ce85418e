import { readFileSync, realpathSync, statSync } from 'node:fs'

import type { Cluster, SecretSource, SshTarget } from '#inventory/model.ts'

/** The real paths of the files from which the inventory takes secrets and private SSH keys, if they exist. */
export function readSecretPaths(cluster: Cluster): string[] {
  const { secrets, keys } = pathsIn(cluster)
  return [...new Set([...existing(secrets), ...existing(keys).filter(isPrivateKey)])]
}

/**
 * Finds the secret files and SSH keys by searching all values, so that a new inventory key cannot be forgotten here.
 */
function pathsIn(cluster: Cluster): { secrets: Set<string>; keys: Set<string> } {
  const secrets = new Set<string>()
  const keys = new Set<string>()
  const search = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    const { from, path, key, defaulted } = value as Partial<(SecretSource & { from: 'file' }) & SshTarget>
    if (from === 'file' && typeof path === 'string') secrets.add(path)
    // Skip the default keys in ~/.ssh, which the inventory does not name.
    if (Array.isArray(key) && Array.isArray(defaulted) && !defaulted.includes('key'))
      for (const file of key) keys.add(file)
    for (const inner of Object.values(value)) search(inner)
  }
  search(cluster)
  return { secrets, keys }
}

/**
 * The real paths of those that are regular files, and so no pipes. A missing file is reported by the command that needs
 * it.
 */
function existing(paths: ReadonlySet<string>): string[] {
  return [...paths].flatMap((path) => {
    try {
      return statSync(path).isFile() ? [realpathSync(path)] : []
    } catch {
      return []
    }
  })
}

/** Tells a private key from a public one. `ssh.key` may name the public half of a key that an agent holds. */
function isPrivateKey(path: string): boolean {
  try {
    return statSync(path).size < 2 ** 20 && !/^(ssh|ecdsa|sk)-/.test(readFileSync(path, 'latin1'))
  } catch {
    return false
  }
}
