import type { Command, CommandUnknownOpts } from '@commander-js/extra-typings'

import { usageError } from '#base/errors.ts'
import { suggestFor } from '#base/suggest.ts'
import type { CommonOptions } from './options.ts'

// These functions have no written return types: the compiler derives the types of the options from their flags.

/** Adds the options that every command with an inventory has. Here and below, `lines` are the examples for `--help`. */
export function withInventoryOptions(command: Command, lines: readonly string[]) {
  return withExamples(withInventory(command).option('-y, --yes', yes), lines)
}

/** Adds the options of commands that connect to the hosts. */
export function withHostOptions(command: Command, lines: readonly string[]) {
  const extended = withInventory(command)
    .option('--json', 'print JSON, one object in each line')
    .option('-v, --verbose', verbose)
    .option('--accept-new-host-keys', acceptNewHostKeys)
    .option('-y, --yes', yes)
  return withExamples(extended, lines)
}

/** Adds the options of commands that can change only some of the hosts. */
export function withChangeOptions(command: Command, lines: readonly string[], downtimeHelp = allowDowntime) {
  return withHostOptions(command, lines)
    .option(
      '--on <nodes>',
      'change only these nodes (names or zones, separated by commas); the other hosts count only for the quorum',
    )
    .option('--allow-downtime', downtimeHelp)
}

/** Takes the inventory from an argument, instead of `-i`. */
export function withFile<T extends CommonOptions>(options: T, file: string | undefined): T {
  if (file === undefined) return options
  if (options.inventory !== undefined)
    throw usageError(
      `two inventory files are given: ${file} and ${options.inventory}`,
      'give only one, as an argument or with -i',
    )
  // The commands that later advice suggests must name this inventory too.
  suggestFor(file)
  return { ...options, inventory: file }
}

// The help texts of options that several commands have, each named like its option.
export const abort = 'cancel the unfinished operation, if it has changed nothing yet'
export const acceptNewHostKeys = 'accept the keys of hosts that are not in known_hosts'
export const allowOldAuth =
  'bring back the users and passwords of the data, and leave authentication off if it was off there'
export const allowOldLocks =
  'restore all leases and their keys unchanged, also outdated locks, and do not wait for Vault to step down'
export const allowOldPassword = 'set a password of a user again although it was replaced'
export const allowDowntime = 'restart a member even if clients are not served meanwhile, as with one or two members'
export const allowUndelivered =
  'continue even if these machines of clients cannot get their certificates (names, separated by commas)'
export const noSnapshot = 'save no snapshot before the first change'
export const skipHashCheck = "accept a copy of a member's database (member/snap/db), which has no checksum"
export const useBackup = 'instead of downloading that snapshot, use a backup of the present data on a host'
export const sharedState =
  'share pki/ through the hosts: yes, no (default), or the source of its passphrase: prompt, env:NAME or file:PATH'
export const sshUser = 'SSH user (default: the same as ssh)'
export const sshPort = 'SSH port (default: the same as ssh)'
export const sshKey = 'private key (default: the keys of your SSH agent and the default keys in ~/.ssh)'
export const sshSudo =
  'use sudo: yes (without password), no, or the source of its password: prompt, env:NAME or file:PATH'
export const verbose = 'show every step with its reason, and every command on every host'
const yes = 'skip confirmations; does not accept host keys or downtime, and declares no host dead'

function withInventory(command: Command) {
  return command.option(
    '-i, --inventory <file>',
    'inventory file (default: inventory.ts, etcd-deploy.config.ts or inventory.json in this directory or a parent)',
  )
}

/** Adds examples and the hint at `--help`. Commands without an inventory need only this. */
export function withExamples<C extends CommandUnknownOpts>(command: C, lines: readonly string[]): C {
  return command
    .exitOverride()
    .showHelpAfterError(`(${fullCommandName(command)} --help shows its options)`)
    .addHelpText('after', examples(lines))
}

export function examples(lines: readonly string[]): string {
  return `\nExamples:\n${lines.map((line) => `  $ etcd-deploy ${line}`).join('\n')}`
}

/** `etcd-deploy snapshot save` */
export function fullCommandName(command: CommandUnknownOpts): string {
  return command.parent === null ? command.name() : `${fullCommandName(command.parent)} ${command.name()}`
}

export const binariesSource =
  'where etcd and etcdctl come from: a tarball, a directory, the URL of a mirror, installed:DIRECTORY, source or official (default)'
