import { exitCode, refusedError, usageError, type DeployError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { Problem } from '#engine/problem.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { countText } from '#ui/units.ts'
import { newestRevision } from '../files.ts'
import type { Opened } from '../format/stored.ts'
import { isSameCluster } from '../history.ts'
import { writtenInventory } from '../inventory.ts'
import { appliedNow, reportFetched, type Parts } from '../run/parts.ts'
import { outdatedOf } from '../standing/compare.ts'
import { confirmUndoing } from '../standing/report.ts'
import { fitWithMembers, type CheckFit } from '../sync/fit.ts'
import { forkLines, type Branch } from '../sync/fork.ts'
import { mergeBranches, type Merged } from '../sync/merge.ts'
import { withRevocations } from '../sync/revocations.ts'
import { withStateLocked, withStateSession } from './session.ts'

export function stateResolve(options: CommonOptions & { keep: string }): Promise<ExitCode> {
  return withStateSession('state resolve', options, async (session, parts) => {
    const isResolved = await withStateLocked(session, parts, (hosts) =>
      resolveFork(session, parts, hosts, options.keep, fitWithMembers(session)),
    )
    if (isResolved) {
      const message = `to give the members the certificates and revocations of this state: ${suggest`up`}`
      session.emit({ type: 'note', message })
    } else {
      reportFetched(session.emit, await parts.replica.fetch())
      session.emit({ type: 'note', message: 'the shared state has no fork' })
    }
    return exitCode.done
  })
}

/**
 * Stores a state that replaces all branches. Returns false if there is only one branch and no host has a state with
 * another passphrase.
 */
export async function resolveFork(
  session: Pick<Session, 'cluster' | 'state' | 'ask' | 'emit' | 'changed'>,
  parts: Omit<Parts, 'shelves'>,
  hosts: readonly string[],
  keep: string,
  checkFit: CheckFit,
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
  const keeping = async (branch: Branch): Promise<Merged & { misfits: Problem[] }> => {
    const all = mergeBranches(
      branch.files,
      branches.filter((each) => each !== branch).map(({ files }) => files),
    )
    return { ...all, ...(await withRevocations(session, all, local.folder, checkFit)) }
  }
  const merged = await keeping(kept)
  if (merged.misfits.length > 0) {
    for (const other of others)
      if ((await keeping(other)).misfits.length === 0)
        throw doesNotFit(kept, merged.misfits, [
          `keep the branch that fits: ${suggest`state resolve --keep ${other.name}`}`,
        ])
    // If no branch fits all members, accept the user's choice, unless it is the only branch or a state is unreadable.
    if (others.length === 0 || locked.length > 0)
      throw doesNotFit(kept, merged.misfits, [
        `check the passphrase for typing errors, then get the newest state: ${suggest`state fetch`}`,
        'if the passphrase is lost, run this command on the controller that has made the last change',
      ])
  }
  const own = writtenInventory(cluster)
  const outdated = key === undefined ? outdatedOf(local.position(), own) : undefined
  if (outdated !== undefined) await confirmUndoing(session, local, outdated)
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
          `The state on ${locked.join(', ')} has another passphrase, and is replaced unread: its revocations are lost. It stays there as ${sharedStatePath(cluster)}.unread-ID.`,
          'If an administrator has changed the passphrase, this undoes that change, and everyone with the old one can open the state again.',
        ]),
    ...(key === undefined ? ['Your passphrase becomes the new one, and your inventory is stored with it.'] : []),
  ]
  if (!(await ask.confirm(`Keep ${kept.name}? ${effects.join(' ')}`, '--yes'))) throw notConfirmed()
  const draft = {
    key: key ?? (await parts.vault.newKey()),
    files: merged.files,
    isUnread: key === undefined,
    // As in `state passphrase`, a new passphrase must not vouch for code that was stored with the old one.
    inventory: (key && kept.state?.inventory) ?? appliedNow(own, kept.state?.inventory),
    replaces: [kept, ...others].flatMap(({ state }) => state ?? []),
  }
  const state = await replica.publish(hosts, draft)
  const aside = await replica.install(state, state.files, kept.name !== 'local')
  for (const host of hosts) if (replica.held.get(host) === state.id) session.changed.add(host)
  const old = aside === undefined ? '' : ` The previous files of pki/ are in ${aside}`
  emit({ type: 'note', message: `stored ${kept.name} as state ${state.serial}. ${effects.join(' ')}${old}` })
  return true
}

function doesNotFit({ name }: Branch, misfits: readonly Problem[], next: string[]): DeployError {
  return refusedError({
    code: 'pki-outdated',
    message: `the pki/ of the branch ${name} is older than that of the members; nothing was changed`,
    tried: 'compare its cluster ID, CAs, certificates and revocations with those on the hosts',
    answered: misfits.map(({ error }) => `${error.host}: ${error.answered}`).join('\n'),
    next,
  })
}

/** Returns undefined if the controller has no state that the passphrase opens. */
async function openBase({ local, replica, vault }: Omit<Parts, 'shelves'>): Promise<Opened | undefined> {
  const state = replica.base && (await vault.open(local.sealed(replica.base)))
  return typeof state === 'object' ? state : undefined
}
