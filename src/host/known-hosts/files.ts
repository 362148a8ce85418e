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
  defaultFiles: readonly string[],
  path: (text: string) => string,
): string[] {
  const isUserDefault = user === undefined || isDefault(user)
  if (isUserDefault && (global === undefined || defaultGlobal.test(global))) return [...defaultFiles]
  const userFiles = isUserDefault ? defaultFiles.slice(0, 1) : splitFileList(user).map(path)
  return [
    ...(userFiles.length === 0 ? [nullDevice] : userFiles),
    ...(global === undefined ? defaultFiles.slice(1) : splitFileList(global).map(path)),
  ]
}

/** Advises how to trust an unknown key. Vagrant's settings for ssh discard every key that the user accepts. */
export function trustAdvice([userFile = nullDevice]: readonly string[]): string[] {
  if (userFile !== nullDevice) return ['to trust it: --accept-new-host-keys, or connect once with ssh']
  return [
    'to trust it for one command: --accept-new-host-keys',
    "no file keeps an accepted key: set ssh.knownHosts in the inventory, such as 'known_hosts', or UserKnownHostsFile in ~/.ssh/config",
  ]
}

/** Stands in for the user's file if the configuration has none, so that new keys are not saved. */
const nullDevice = '/dev/null'

/**
 * ssh ignores $HOME, which is not the account's home directory in many containers of CI. Returns the default files for
 * ssh, if it would otherwise miss the known_hosts that the built-in client reads.
 */
export function filesWithOtherHome(): string[] | undefined {
  const fileBelowHome = expandHome('~/.ssh/known_hosts')
  const usual = usualFiles(ownUser().homedir)
  return usual.includes(fileBelowHome) || !existsSync(fileBelowHome) ? undefined : [fileBelowHome, ...usual]
}

/** Whether the list that `ssh -G` printed is only its default. etcd-deploy then uses the same files below $HOME. */
function isDefault(user: string): boolean {
  return [usualFiles('~'), usualFiles(ownUser().homedir), filesWithOtherHome()].some((each) => each?.join(' ') === user)
}

function usualFiles(home: string): string[] {
  return [`${home}/.ssh/known_hosts`, `${home}/.ssh/known_hosts2`]
}

const defaultGlobal = /^\S*\/ssh_known_hosts \S*\/ssh_known_hosts2$/

function splitFileList(list: string): string[] {
  return list.split(' ').filter((file) => file !== '' && file !== 'none')
}
