import { DeployError, exitCode, refusedError, usageError, type ExitCode } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { printSecret } from '#base/secret-files.ts'
import { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { parseSecretSource } from '#editing/answers.ts'
import { secretText } from '#inventory/explain/entry.ts'
import type { SecretSource } from '#inventory/model.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import type { Session } from '#session/session.ts'
import { generatedPassphrase } from '../format/generated-passphrase.ts'
import { newKey } from '../format/keyring.ts'
import { connected } from '../hosts/shelves.ts'
import { writtenInventory } from '../inventory.ts'
import { markAppliedNow, fetchNewer, partsOf, vaultIn } from '../run/parts.ts'
import { agreementRecord, outdatedOf } from '../standing/compare.ts'
import { confirmUndoing } from '../standing/report.ts'
import { withStateLocked, withStateSession } from './session.ts'

export interface PassphraseOptions extends CommonOptions {
  /** `prompt`, `env:NAME` or `file:PATH`. */
  new?: string
  generate?: true
}

const command = 'state passphrase'

/** Encrypts the shared state (the copy of `pki/` and the inventory on the hosts) with a new passphrase. */
export function statePassphrase(options: PassphraseOptions): Promise<ExitCode> {
  if (options.generate === true)
    return toExitCode(options, async () => {
      if (options.new !== undefined || options.json === true)
        throw usageError('--generate only prints a passphrase, so it takes neither --new nor --json')
      printSecret(new Secret(`${generatedPassphrase().reveal()}\n`))
      return exitCode.done
    })
  return withStateSession(command, options, async (session) => {
    const { cluster, emit } = session
    // Other controllers ignore a new passphrase that only a minority of the hosts has.
    const reachable = connected(session.connections).length
    if (reachable <= cluster.nodes.length / 2)
      throw refusedError({
        code: 'state-minority',
        message: `only ${reachable} of ${cluster.nodes.length} hosts are reachable, but most of them must get a new passphrase`,
        next: `to find the cause: ${suggest`status`}`,
      })
    const passphrase = await newPassphrase(
      session,
      parseSecretSource('--new', options.new ?? 'prompt', 'new passphrase'),
    )
    const { refuseWeak } = await import('../format/strength.ts')
    refuseWeak(passphrase, [cluster.name])
    // Open states with the new passphrase too, as some hosts have it already if an earlier run was interrupted.
    const parts = partsOf(session, command, vaultIn(session, [passphrase]))
    // `local` is this machine's copy, and `replica` keeps it in sync with the hosts. `replica.base` is the state that
    // was fetched or stored last, and `replica.held` has the ID of each host's state.
    const { local, replica } = parts
    await fetchNewer(parts, emit)
    // Under the new passphrase, store the local inventory and not the stored one. An inventory is code, and anyone with
    // the old passphrase could have changed the stored one.
    const localInventory = writtenInventory(cluster)
    // The local file may lack changes that a colleague has applied. Storing it would undo those, so ask first.
    const outdated = outdatedOf(local.position(), localInventory)
    if (outdated !== undefined) await confirmUndoing(session, local, outdated)
    const newStateKey = newKey(passphrase)
    const { id: newStateId } = await withStateLocked(session, parts, async (hosts) => {
      await replica.refuseNewer()
      if (replica.base === undefined)
        throw refusedError({
          code: 'state-missing',
          message: 'no state is stored yet',
          next: `store it: ${suggest`up`}`,
        })
      // Only a check: it throws unless the old or the new passphrase opens the stored state.
      await replica.key()
      const state = await replica.store(hosts, markAppliedNow(localInventory, replica.base.inventory), newStateKey)
      // Remember that the local inventory and the stored one are now the same.
      await local.update(agreementRecord(state.inventory))
      return state
    })
    const [updatedHosts, otherHosts] = [true, false].map((holdsState) =>
      cluster.nodes.flatMap(({ name }) => ((replica.held.get(name) === newStateId) === holdsState ? [name] : [])),
    ) as [string[], string[]]
    for (const host of updatedHosts) session.changed.add(host)
    if (updatedHosts.length <= cluster.nodes.length / 2)
      throw new DeployError({
        code: 'state-not-stored',
        message: `only ${updatedHosts.join(', ')} got the state with the new passphrase`,
        next: 'fix the causes above, then run the same command again',
      })
    if (otherHosts.length > 0)
      emit({
        type: 'warning',
        host: otherHosts.join(', '),
        message: `the state there keeps the old passphrase until the next ${suggest`up`}`,
      })
    const source = cluster.state?.passphrase
    const sourceNote = source === undefined || source.from === 'prompt' ? '' : `; put it into the ${secretText(source)}`
    emit({ type: 'note', message: `the state has the new passphrase${sourceNote}; all other controllers need it too` })
    emit({ type: 'note', message: `its inventory is now ${cluster.file}` })
    emit({
      type: 'note',
      message: `earlier copies keep the old passphrase, and have the same CA: see ${manual('docs/shared-state.md')}`,
    })
    return exitCode.done
  })
}

async function newPassphrase({ ask, reveal }: Session, source: SecretSource): Promise<Secret> {
  if (source.from !== 'prompt') return reveal(source)
  const instead = 'name its source: --new env:NAME or --new file:PATH'
  const typed = await ask.secret('new passphrase (Enter: a generated one)', instead)
  const isGenerated = typed.reveal() === ''
  const chosen = isGenerated ? generatedPassphrase() : typed
  // Show a generated passphrase inside the question, which appears only on the terminal and never in the log.
  const again = await ask.secret(
    isGenerated ? `save this passphrase, then type it: ${chosen.reveal()}` : 'new passphrase, again',
    instead,
  )
  if (again.reveal() === chosen.reveal()) return chosen
  throw usageError('the two passphrases differ; nothing was changed')
}
