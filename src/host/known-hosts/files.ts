import { existsSync } from 'node:fs'

import { expandHome } from '#base/home.ts'
import { ownUser } from '#base/own-user.ts'

/** The known_hosts files that `ssh -G` prints, each setting as a list in one line. */
export interface ConfiguredFiles {
  user: string | undefined
  global: string | undefined
}

/** Returns the files to read. New keys are written to the first one, which is always the user's own file. */
export function knownHostsFiles(
  { user, global }: ConfiguredFiles,
  ours: readonly string[],
  path: (text: string) => string,
): string[] {
  const isOwn = user === undefined || isDefault(user)
  if (isOwn && (global === undefined || defaultGlobal.test(global))) return [...ours]
  const own = isOwn ? ours.slice(0, 1) : files(user).map(path)
  return [...(own.length === 0 ? [nowhere] : own), ...(global === undefined ? ours.slice(1) : files(global).map(path))]
}

/** Advises how to trust an unknown key. Vagrant's settings for ssh discard every key that the user accepts. */
export function waysToTrust([own = nowhere]: readonly string[]): string[] {
  if (own !== nowhere) return ['to trust it: --accept-new-host-keys, or connect once with ssh']
  return [
    'to trust it for one command: --accept-new-host-keys',
    "no file keeps an accepted key: set ssh.knownHosts in the inventory, such as 'known_hosts', or UserKnownHostsFile in ~/.ssh/config",
  ]
}

/** Replaces a missing own file, so that new keys are not saved. */
const nowhere = '/dev/null'

/**
 * ssh ignores $HOME, which is not the account's home directory in many containers of CI. Returns the default files for
 * ssh, if it would otherwise miss the known_hosts that the built-in client reads.
 */
export function filesWithOtherHome(): string[] | undefined {
  const ours = expandHome('~/.ssh/known_hosts')
  const usual = usualFiles(ownUser().homedir)
  return usual.includes(ours) || !existsSync(ours) ? undefined : [ours, ...usual]
}

/** `ssh -G` also prints its defaults. Ours are the same files, but below $HOME. */
function isDefault(user: string): boolean {
  return [usualFiles('~'), usualFiles(ownUser().homedir), filesWithOtherHome()].some((each) => each?.join(' ') === user)
}

function usualFiles(home: string): string[] {
  return [`${home}/.ssh/known_hosts`, `${home}/.ssh/known_hosts2`]
}

const defaultGlobal = /^\S*\/ssh_known_hosts \S*\/ssh_known_hosts2$/

function files(list: string): string[] {
  return list.split(' ').filter((file) => file !== '' && file !== 'none')
}
