import { access } from 'node:fs/promises'

import { ownUser } from '#base/own-user.ts'
import type { SshTarget } from '#inventory/model.ts'

/**
 * Returns the SSH user if the inventory sets none. `printed` is the value from `ssh -G`, which prints ssh's effective
 * configuration. A jump host inherits some settings from the host behind it, which `inherited` lists. It keeps the
 * inherited user if ssh prints only its default, the local user.
 */
export function userOf({ user, inherited }: SshTarget, printed: string | undefined): string {
  if (printed === undefined) return user
  return printed === ownUser().username && inherited?.includes('user') === true ? user : printed
}

/**
 * Returns the key files that exist. A jump host that inherits the keys of the host behind it is also offered ssh's own
 * choice of keys, because it may not accept the inherited ones.
 */
export async function existingKeyFiles(
  { key, inherited }: SshTarget,
  printed: readonly string[] = [],
  path: (text: string) => string,
): Promise<string[]> {
  const existingKeys = await existing((printed.length === 0 ? key : printed).map(path))
  if (inherited?.includes('key') !== true) return existingKeys
  const areDefaults = printed.every((file) => defaultKey.test(file))
  return [...new Set(areDefaults ? [...key, ...existingKeys] : [...existingKeys, ...key])]
}

const defaultKey = /\/\.ssh\/id_[a-z0-9_]+$/

/** Returns the agent's socket according to ssh's `IdentityAgent`, or false for none. `path` expands `~` and tokens. */
export function agentOf(
  { agent }: SshTarget,
  setting: string | undefined,
  path: (text: string) => string,
): SshTarget['agent'] {
  if (setting === undefined) return agent
  if (setting === 'none') return false
  if (setting.startsWith('$')) return process.env[setting.slice(1)] ?? false
  return setting === 'SSH_AUTH_SOCK' ? setting : path(setting)
}

async function existing(files: string[]): Promise<string[]> {
  const matches = await Promise.all(
    files.map(async (file) => {
      // If the private key is in an agent, only its public file may exist
      const results = await Promise.allSettled([access(file), access(`${file}.pub`)])
      return results.some(({ status }) => status === 'fulfilled') ? [file] : []
    }),
  )
  return matches.flat()
}

/** For the error if `ssh -G` fails. */
export function stderrOf(cause: unknown): string | undefined {
  return (cause instanceof Error && 'stderr' in cause && String(cause.stderr).trim()) || undefined
}
