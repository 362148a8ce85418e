import { specificCode, DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { refuse } from '#engine/refuse.ts'
import { LiveSum, keyChanges } from '#etcd/snapshot/live-sum.ts'
import { snapshotStatus, servedRevision } from '#etcd/snapshot/snapshot-status.ts'
import { highestRevision } from '#observe/data/highest-revision.ts'
import { warnOfV2Keys, v2Sentence, v2KeysOf } from '#observe/data/v2-keys.ts'
import { partitionsOf } from '#observe/partitions.ts'
import { checkLostFiles } from '#preflight/data/lost-files.ts'
import { etcdAuthProblems } from '#preflight/etcd-auth.ts'
import { notConfirmed } from '#session/confirm.ts'
import { warnOfDependents } from '#session/warn-of-dependents.ts'
import { stepsBeforeRestore } from '../locks/messages.ts'
import { inventoryLossLines, namesOf } from '../restore/members.ts'
import { printConsequences } from '../restore/question.ts'
import type { Situation } from '../restore/situation.ts'
import type { RestoreDecision } from './decide.ts'
import { lossLines, type Loss } from './loss.ts'

/** Prints what replacing the cluster will lose, and asks. `saved` is the path of a snapshot of the present data. */
export async function askToReplace(
  situation: Situation,
  decision: RestoreDecision,
  saved: string | undefined,
): Promise<void> {
  const { session, observed } = situation
  const { cluster, ask, emit } = session
  const { source, present } = decision
  if (present.how === 'cannot be saved') {
    const { message = 'no member answers', next = [] } = etcdAuthProblems(cluster, observed)[0]?.error ?? {}
    emit({
      type: 'warning',
      code: 'no-snapshot',
      message: `no snapshot of the present data is saved: ${message}`,
      next,
    })
  }
  // Data that was deleted under a running member cannot be renamed, so only a snapshot keeps it.
  const deleted = checkLostFiles(cluster, observed)
  if (saved === undefined) refuse(session, deleted)
  else
    for (const { error } of deleted)
      emit({ type: 'warning', code: specificCode(error), host: error.host, message: error.message })
  const { revision, totalKeys } = source.snapshot
  const [message, ...details] = lossLines({
    restored: { kind: source.kind === 'file' ? 'file' : 'backup', time: source.time, revision, keys: totalKeys },
    present: { revision: highestRevision(observed) || undefined },
    now: new Date(),
    ...(saved !== undefined && (await compare(saved, decision))),
  })
  const howToCompare = `to see which keys change: ${suggest`backup fetch ${source.from}`}, then restore that file instead`
  warnOfV2Keys(session, observed)
  warnOfDependents(session, [...observed.hosts.keys()], observed)
  printConsequences(session, {
    source: source.description ?? source.from,
    lost: [message, ...details, ...(present.how === 'later download' ? [howToCompare] : [])],
    first: stepsBeforeRestore(decision.locks),
  })
  if (!(await ask.typed(questionOf(situation), cluster.name, '--yes'))) throw notConfirmed()
}

function questionOf({ session: { cluster }, fullSession, observed, gone }: Situation): string {
  const v2 = v2Sentence(v2KeysOf(observed))
  return [
    `The restore replaces the cluster ${cluster.name} with a new one on ${namesOf(cluster.nodes).join(', ')}.`,
    ...partitionsOf(observed)
      .slice(1)
      .map(({ hosts }) => `The writes that only ${hosts.join(', ')} took as a separate cluster are lost too.`),
    'The old data is renamed, not deleted.',
    ...inventoryLossLines(fullSession.cluster, gone),
    ...(v2 === undefined ? [] : [`Also, ${v2}.`]),
  ].join(' ')
}

/**
 * Compares the keys of the present snapshot with the restored ones. That is not possible for data that stays on a host.
 */
async function compare(saved: string, { source, locks }: RestoreDecision): Promise<Partial<Loss>> {
  if ('onHost' in source.snapshot) return {}
  const present = new LiveSum()
  const restored = new LiveSum()
  try {
    const status = await snapshotStatus(saved, { onRevision: present.add })
    await snapshotStatus(source.snapshot.file, { skipHashCheck: true, onRevision: restored.add })
    // The restore leaves out these keys with a short lease.
    restored.remove(locks.leftOut)
    return {
      present: { revision: servedRevision(status), keys: status.totalKeys },
      changes: keyChanges(present, restored),
    }
  } catch (error) {
    // The text then says that the keys were not compared.
    if (error instanceof DeployError) return {}
    throw error
  }
}
