import { access } from 'node:fs/promises'

import { ownUser } from '#base/own-user.ts'
import type { SshTarget } from '#inventory/model.ts'

/**
 * Returns the user for a login for which the inventory sets none. `ssh -G` also prints ssh's defaults: a jump host then
 * uses the values of the host behind it.
 */
export function userOf({ user, inherited }: SshTarget, printed: string | undefined): string {
  if (printed === undefined) return user
  return printed === ownUser().username && inherited?.includes('user') === true ? user : printed
}

/** A jump host is also offered the keys that ssh would offer, as it may not accept those of the host behind it. */
export async function keysOf(
  { key, inherited }: SshTarget,
  printed: readonly string[] = [],
  path: (text: string) => string,
): Promise<string[]> {
  const own = await existing((printed.length === 0 ? key : printed).map(path))
  if (inherited?.includes('key') !== true) return own
  const areDefaults = printed.every((file) => defaultKey.test(file))
  return [...new Set(areDefaults ? [...key, ...own] : [...own, ...key])]
}

const defaultKey = /\/\.ssh\/id_[a-z0-9_]+$/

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
  const found = await Promise.all(
    files.map(async (file) => {
      // If the private key is in an agent, only its public file may exist
      const results = await Promise.allSettled([access(file), access(`${file}.pub`)])
      return results.some(({ status }) => status === 'fulfilled') ? [file] : []
    }),
  )
  return found.flat()
}

/** For the error if `ssh -G` fails. */
export function stderrOf(cause: unknown): string | undefined {
  return (cause instanceof Error && 'stderr' in cause && String(cause.stderr).trim()) || undefined
}
