import { exitCode, refusedError, usageError, type DeployError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { sharedStatePath } from '#deployed/shared-state-path.ts'
import type { Problem } from '#engine/problem.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { CommonOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { countText } from '#ui/units.ts'
import { newestRevision } from '../files.ts'
import type { OpenedState } from '../format/stored.ts'
import { isOfSameCluster } from '../history.ts'
import { writtenInventory } from '../inventory.ts'
import { markAppliedNow, reportFetched, type SharedStateParts } from '../run/parts.ts'
import { outdatedOf } from '../standing/compare.ts'
import { confirmUndoing } from '../standing/report.ts'
import { fitWithMembers, type CheckFit } from '../sync/fit.ts'
import { forkLines, type Branch } from '../sync/fork.ts'
import { mergeBranches, type Merged } from '../sync/merge.ts'
import { withRevocations } from '../sync/revocations.ts'
import { withStateLocked, withStateSession } from './session.ts'

/**
 * Ends a fork of the shared state (the encrypted copy of `pki/` and the inventory on the hosts). A fork arises when two
 * machines store changes without seeing each other's. The user chooses which of these branches to keep.
 */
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

/** Messages show this many characters of a state's ID. */
const shortIdLength = 8

/**
 * Stores on `hosts` a state that replaces all branches: the one named `keep`, with the certificates and revocations of
 * the others. It also replaces states whose passphrase is lost. `checkFit` compares a `pki/` with the running members.
 * Returns false if there is nothing to resolve.
 */
export async function resolveFork(
  session: Pick<Session, 'cluster' | 'state' | 'ask' | 'emit' | 'changed'>,
  parts: Omit<SharedStateParts, 'shelves'>,
  hosts: readonly string[],
  keep: string,
  checkFit: CheckFit,
): Promise<boolean> {
  const { cluster, ask, emit } = session
  const { local, replica } = parts
  // `replica` keeps this machine's copy in step with the hosts. Their states may be new to it, or unreadable because
  // they have another passphrase. `base` is the state that this machine has fetched or stored last.
  const { opened: newStates, locked: unreadableHosts } = await replica.survey()
  const base = await openBase(parts)
  // The branch `local` is the `pki/` of this machine. If that has lost files, use those of `base` instead. Skip
  // branches without a `pki/`, which have no revision.
  const branches = replica
    .branches(newStates)
    .map((each) => (each.name === 'local' && base && replica.lacksFiles() ? { ...each, files: base.files } : each))
    .filter(({ files }) => newestRevision(files.keys()) > 0)
  // Undefined if the user's passphrase opens no state at all. That passphrase then becomes the new one.
  const stateKey = (newStates[0] ?? base)?.key
  const isPassphraseLost = stateKey === undefined && replica.base !== undefined
  if (branches.length <= 1 && unreadableHosts.length === 0 && !isPassphraseLost) return false
  const keptBranch = branches.find(
    ({ name, state }) => name === keep || (keep.length >= shortIdLength && state?.id.startsWith(keep)),
  )
  if (keptBranch === undefined)
    throw usageError(
      `--keep ${keep}: there is no such branch`,
      branches.length === 0
        ? 'this controller has no pki/'
        : `choose one of: ${branches.map(({ name }) => name).join(', ')}`,
    )
  const otherBranches = branches.filter((each) => each !== keptBranch)
  // `misfits` are the signs on the hosts that the merged `pki/` is older than the one that the members run with.
  const mergeInto = async (branch: Branch): Promise<Merged & { misfits: Problem[] }> => {
    const combined = mergeBranches(
      branch.files,
      branches.filter((each) => each !== branch).map(({ files }) => files),
    )
    return { ...combined, ...(await withRevocations(session, combined, local.folder, checkFit)) }
  }
  const merged = await mergeInto(keptBranch)
  if (merged.misfits.length > 0) {
    for (const other of otherBranches)
      if ((await mergeInto(other)).misfits.length === 0)
        throw doesNotFit(keptBranch, merged.misfits, [
          `keep the branch that fits: ${suggest`state resolve --keep ${other.name}`}`,
        ])
    // If no branch fits all members, accept the user's choice, unless it is the only branch or a state is unreadable.
    if (otherBranches.length === 0 || unreadableHosts.length > 0)
      throw doesNotFit(keptBranch, merged.misfits, [
        `check the passphrase for typing errors, then get the newest state: ${suggest`state fetch`}`,
        'if the passphrase is lost, run this command on the controller that has made the last change',
      ])
  }
  const localInventory = writtenInventory(cluster)
  // Without a key, the local inventory replaces the stored one (see `draft`), which may undo a colleague's changes.
  const outdated = stateKey === undefined ? outdatedOf(local.position(), localInventory) : undefined
  if (outdated !== undefined) await confirmUndoing(session, local, outdated)
  if (otherBranches.length > 0)
    emit({ type: 'note', message: 'the branches of the shared state:', lines: forkLines(branches, replica.held) })
  const gains = `${countText(merged.revocations.length, 'revocation')} and ${countText(merged.added, 'certificate')}`
  const effects = [
    ...(otherBranches.length === 0 ? [] : [`It gets ${gains} of the others, and nothing else of them.`]),
    ...merged.droppedCas.map(
      (subject) => `The CA "${subject}" is dropped: if members trust it already, keep the other branch.`,
    ),
    ...(keptBranch.state && replica.base && !isOfSameCluster(keptBranch.state, replica.base)
      ? ['It may belong to another cluster with this name than the files of this controller.']
      : []),
    ...(unreadableHosts.length === 0
      ? []
      : [
          `The state on ${unreadableHosts.join(', ')} has another passphrase, and is replaced unread: its revocations are lost. It stays there as ${sharedStatePath(cluster)}.unread-ID.`,
          'If an administrator has changed the passphrase, this undoes that change, and everyone with the old one can open the state again.',
        ]),
    ...(stateKey === undefined ? ['Your passphrase becomes the new one, and your inventory is stored with it.'] : []),
  ]
  if (!(await ask.confirm(`Keep ${keptBranch.name}? ${effects.join(' ')}`, '--yes'))) throw notConfirmed()
  const draft = {
    key: stateKey ?? (await parts.vault.newKey()),
    files: merged.files,
    // If no state could be read, the hosts keep their old files under another name.
    isUnread: stateKey === undefined,
    // With a new passphrase, store the local inventory. An inventory is code that others will run, and the new
    // passphrase must not vouch for code that was stored with the old one.
    inventory: (stateKey && keptBranch.state?.inventory) ?? markAppliedNow(localInventory, keptBranch.state?.inventory),
    replaces: [keptBranch, ...otherBranches].flatMap(({ state }) => state ?? []),
  }
  const state = await replica.publish(hosts, draft)
  // If another branch replaces the local `pki/`, keep the old directory.
  const asideFolder = await replica.install(state, state.files, keptBranch.name !== 'local')
  for (const host of hosts) if (replica.held.get(host) === state.id) session.changed.add(host)
  const previousFilesText = asideFolder === undefined ? '' : ` The previous files of pki/ are in ${asideFolder}`
  emit({
    type: 'note',
    message: `stored ${keptBranch.name} as state ${state.serial}. ${effects.join(' ')}${previousFilesText}`,
  })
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
async function openBase({
  local,
  replica,
  vault,
}: Omit<SharedStateParts, 'shelves'>): Promise<OpenedState | undefined> {
  const state = replica.base && (await vault.open(local.sealed(replica.base)))
  return typeof state === 'object' ? state : undefined
}
