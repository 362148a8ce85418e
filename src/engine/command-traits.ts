/**
 * What a command does to a cluster.
 * - `reads`: changes no member, and ends with its own output instead of a summary.
 * - `repairs`: starts, stops or recovers members. A failure of an optional feature, such as backups, must not stop it.
 * - `renews`: issues or replaces certificates, and applies nothing else of the inventory.
 * - `changes`: all other commands.
 */
export type CommandKind = 'reads' | 'repairs' | 'renews' | 'changes'

/** What the session, the output and other features must know about a command. */
export interface CommandTraits {
  kind: CommandKind
  /** Set if the command works without the hosts. */
  needs?: 'the inventory' | 'nothing'
  /** The command waits only this long for a host that is switched off. */
  connectMs?: number
  /**
   * Whether a changed or revoked SSH host key stops the command. If false, that host only counts as unreachable. The
   * default is true only for the kind `changes`, because repairs and renewals must work without one host. Set it to
   * false for a change that needs only one member, or a majority of the hosts.
   */
  stopsAtWrongKey?: boolean
  /** The command prints the warnings about the inventory, because users run it while they edit that file. */
  warnsOfInventory?: true
  /** The command only applies the local inventory, or shows what applying it would change. */
  inventory?: 'applies' | 'previews'
  /** The command edits the user's files, so it shows their diffs even without `--verbose`. */
  showsDiffs?: true
  /**
   * The arguments may hold secrets, so the history of commands keeps only `--on`, the options that match, and the
   * first word after `--`.
   */
  recordsOnly?: RegExp
  /**
   * How the command uses the shared state, the copy of `pki/` and the inventory that controllers exchange through the
   * hosts. By default, the state is fetched first and stored with the first change.
   * - `with the first probe`: the check for a newer state runs with the first probe. This saves a round trip for a
   *   command that scripts run often.
   * - `required`: a failed fetch is an error, as the command runs unattended, or would misjudge an old `pki/`.
   * - `proven first`: check at the start that the state can be stored and that its passphrase is right, as the command
   *   changes `pki/` before any stage.
   * - `checked first`: like `proven first`, but without the slow test of the passphrase. The command may have nothing
   *   to do, so it calls `provePassphrase` itself once it has work.
   * - `locked`: the command takes the locks although it changes no host, because its result leaves the controller.
   * - `own`: the command manages the shared state itself.
   */
  sharedState?: 'with the first probe' | 'required' | 'proven first' | 'checked first' | 'locked' | 'own'
}

const declared = new Map<string, CommandTraits>()

/** `name` may end with an option that gives the command other traits, as in `space --reclaim`. */
export function declareTraits(name: string, traits: CommandTraits): void {
  declared.set(name, traits)
}

export function declaredCommands(): ReadonlyMap<string, CommandTraits> {
  return declared
}

/** Ignores words after the declared name, such as the playbook in `run chrony`. */
export function commandTraits(name: string): CommandTraits {
  const traits = declared.get(name)
  if (traits !== undefined) return traits
  if (!name.includes(' ')) throw new Error(`no feature declares the command ${name}`)
  return commandTraits(name.slice(0, name.lastIndexOf(' ')))
}
