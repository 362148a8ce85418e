import { usageError, type ExitCode } from '#base/errors.ts'
import { parseSecretSource } from '#editing/answers.ts'
import type { Emit } from '#engine/events.ts'
import type { RevealSecret } from '#inventory/model.ts'
import { openDialog } from '#session/dialog.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import type { AskPerson } from '#ui/ask.ts'
import { openRenderer } from '#ui/renderer.ts'
import { vaultOf, type Vault } from '../format/vault.ts'
import { overridePassphrase } from '../run/parts.ts'

export interface TakeoverOptions extends CommonOptions {
  /** `prompt`, `env:NAME` or `file:PATH`. */
  passphrase?: string
  cluster?: string
  sshUser?: string
  sshKey?: string
}

/**
 * The session of a command that takes over a cluster on a new machine, and so has no inventory yet. It gets one from
 * the shared state, the encrypted copy of `pki/` and the inventory.
 */
export interface Takeover {
  command: string
  options: TakeoverOptions
  emit: Emit
  ask: AskPerson
  reveal: RevealSecret
  signal: AbortSignal
  /** Decrypts states with the user's passphrase. */
  vault: Vault
}

/** Runs `work` with such a session, and turns its errors into an exit code. */
export function withTakeover(
  command: string,
  options: TakeoverOptions,
  work: (takeover: Takeover) => Promise<ExitCode>,
): Promise<ExitCode> {
  return toExitCode(options, async () => {
    if (options.inventory !== undefined)
      throw usageError('this command writes the inventory into the current directory, so it takes no -i')
    const usual = (process.env[usualVariable] ?? '') === '' ? 'prompt' : `env:${usualVariable}`
    const source = parseSecretSource('--passphrase', options.passphrase ?? usual, 'passphrase of the shared state')
    const renderer = await openRenderer(options.json === true ? 'json' : 'plain', options.verbose)
    const { ask, reveal, signal, stopListening } = openDialog(options, { aside: renderer.aside })
    const instead = `set ${usualVariable}, or add --passphrase file:PATH`
    let passphrase: ReturnType<RevealSecret> | undefined
    const read = (): ReturnType<RevealSecret> =>
      (passphrase ??= source.from === 'prompt' ? ask.secret(source.label, instead) : reveal(source))
    // Use this passphrase also once there is an inventory, which may name a source that this machine lacks.
    overridePassphrase(read)
    try {
      // The vault needs the cluster's name only to rate a new passphrase. That name is not known yet.
      return await work({ command, options, emit: renderer.emit, ask, reveal, signal, vault: vaultOf(read, '') })
    } catch (error) {
      throw signal.aborted ? signal.reason : error
    } finally {
      await renderer.close()
      stopListening()
    }
  })
}

const usualVariable = 'ETCD_STATE_PASSPHRASE'
