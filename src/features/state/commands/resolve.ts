import { exitCode, usageError, type ExitCode } from '../../../base/errors.ts'
import { notConfirmed } from '../../../session/confirm.ts'
import { namedInventory, type CommonOptions } from '../../../session/options.ts'
import type { Session } from '../../../session/session.ts'
import { countText } from '../../../ui/units.ts'
import { newestRevision } from '../files.ts'
import type { Opened } from '../format/stored.ts'
import { isSameCluster } from '../history.ts'
import { writtenInventory } from '../inventory.ts'
import { appliedNow, reportFetched, type Parts } from '../run/parts.ts'
import { forkLines } from '../sync/fork.ts'
import { mergeBranches } from '../sync/merge.ts'
import { withRevocations } from '../sync/revocations.ts'
import { withStateLocked, withStateSession } from './session.ts'

export function stateResolve(options: CommonOptions & { keep: string }): Promise<ExitCode> {
  return withStateSession('state resolve', options, async (session, parts) => {
    const isResolved = await withStateLocked(session, parts, (hosts) =>
      resolveFork(session, parts, hosts, options.keep),
    )
    if (isResolved) {
      const message = `to give the members the certificates and revocations of this state: etcd-deploy up${namedInventory(options)}`
      session.emit({ type: 'note', message })
    } else {
      reportFetched(session.emit, await parts.replica.fetch())
      session.emit({ type: 'note', message: 'the shared state has no fork' })
    }
    return exitCode.done
  })
}

/** Stores a state that replaces all branches. Returns false if there is only one, and no host has a state with another passphrase. */
export async function resolveFork(
  session: Pick<Session, 'cluster' | 'state' | 'ask' | 'emit' | 'changed'>,
  parts: Omit<Parts, 'shelves'>,
  hosts: readonly string[],
  keep: string,
): Promise<boolean> {
  const { cluster, ask, emit } = session
  const { local, replica } = parts
  const { opened, locked } = await replica.survey()
  const base = await openBase(parts)
  const branches = replica
    .branches(opened)
    .map((each) => (each.name === 'local' && base && replica.lacksFiles() ? { ...each, files: base.files } : each))
    .filter(({ files }) => newestRevision(files.keys()) > 0)
  const key = (opened[0] ?? base)?.key
  const isLost = key === undefined && replica.base !== undefined
  if (branches.length <= 1 && locked.length === 0 && !isLost) return false
  const kept = branches.find(({ name, state }) => name === keep || (keep.length >= 8 && state?.id.startsWith(keep)))
  if (kept === undefined)
    throw usageError(
      `--keep ${keep}: there is no such branch`,
      branches.length === 0
        ? 'this controller has no pki/'
        : `choose one of: ${branches.map(({ name }) => name).join(', ')}`,
    )
  const others = branches.filter((each) => each !== kept)
  const merged = mergeBranches(
    kept.files,
    others.map(({ files }) => files),
  )
  if (others.length > 0)
    emit({ type: 'note', message: 'the branches of the shared state:', lines: forkLines(branches, replica.held) })
  const gains = `${countText(merged.revocations.length, 'revocation')} and ${countText(merged.added, 'certificate')}`
  const effects = [
    ...(others.length === 0 ? [] : [`It gets ${gains} of the others, and nothing else of them.`]),
    ...merged.droppedCas.map(
      (subject) => `The CA "${subject}" is dropped: if members trust it already, keep the other branch.`,
    ),
    ...(kept.state && replica.base && !isSameCluster(kept.state, replica.base)
      ? ['It may belong to another cluster with this name than the files of this controller.']
      : []),
    ...(locked.length === 0
      ? []
      : [
          `The state on ${locked.join(', ')} has another passphrase, and is replaced unread: its revocations are lost.`,
          'If an administrator has changed the passphrase, this undoes that change, and everyone with the old one can open the state again.',
        ]),
    ...(key === undefined ? ['Your passphrase becomes the new one, and your inventory is stored with it.'] : []),
  ]
  if (!(await ask.confirm(`Keep ${kept.name}? ${effects.join(' ')}`, '--yes'))) throw notConfirmed()
  const draft = {
    key: key ?? (await parts.vault.newKey()),
    files: await withRevocations(session, merged, local.folder),
    // As in `state passphrase`, a new passphrase must not vouch for code that was stored with the old one.
    inventory: (key && kept.state?.inventory) ?? appliedNow(writtenInventory(cluster)),
    replaces: [kept, ...others].flatMap(({ state }) => state ?? []),
  }
  const state = await replica.publish(hosts, draft)
  const aside = await replica.install(state, state.files, kept.name !== 'local')
  for (const host of hosts) if (replica.held.get(host) === state.id) session.changed.add(host)
  const old = aside === undefined ? '' : ` The previous files of pki/ are in ${aside}`
  emit({ type: 'note', message: `stored ${kept.name} as state ${state.serial}. ${effects.join(' ')}${old}` })
  return true
}

/** Returns undefined if the controller has no state that the passphrase opens. */
async function openBase({ local, replica, vault }: Omit<Parts, 'shelves'>): Promise<Opened | undefined> {
  const state = replica.base && (await vault.open(local.sealed(replica.base)))
  return typeof state === 'object' ? state : undefined
}
