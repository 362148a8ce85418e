import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { changeInventoryFile } from '#editing/edit.ts'
import { quotaOf } from '#etcd/quota.ts'
import type { Cluster } from '#inventory/model.ts'
import { editInventory, type Edited, type InventoryEdit } from '#inventory/source/edit.ts'
import { valueOf, whereWritten } from '#inventory/source/find-value.ts'
import { syntaxOf } from '#inventory/source/syntax.ts'
import { confirmedOr } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import { bytesText } from '#ui/units.ts'
import { isFull, isTight, type MemberDatabase } from './databases.ts'

/**
 * Offers a larger quota for the databases in `full`, which are at or near their quota even after a compaction and a
 * defragmentation. Returns the cluster of the edited inventory, or throws an error that lists the alternatives.
 */
export async function offerLargerQuota(session: Session, full: readonly MemberDatabase[]): Promise<Cluster> {
  const { cluster, ask } = session
  const hasRoom = ({ nodes }: Cluster): boolean =>
    full.every((database) => {
      const desired = nodes.find(({ name }) => name === database.name)?.settings[setting]
      const quotaBytes = quotaOf(desired) ?? 0
      return quotaBytes > database.quotaBytes && !isFull({ ...database, quotaBytes })
    })
  const larger = largerQuota(full)
  const facts = {
    message: 'the present keys alone fill the quota, so the cluster still rejects writes',
    tried: 'compact and defragment',
    answered: full
      .map((each) => `${each.name}: ${bytesText(each.sizeBytes)} of ${bytesText(each.quotaBytes)}`)
      .join(', '),
  }
  const refusal = (firstAdvice: string) =>
    refusedError({
      ...facts,
      next: [
        firstAdvice,
        `or delete keys, and run the same command again; to find the largest: ${suggest`space --keys`}`,
      ],
    })
  const confirm = (action: string): Promise<void> =>
    confirmedOr(
      ask,
      { question: `The present keys alone fill the quota. Do you want to ${action}?`, flag: '--yes' },
      refusal(`to ${action}: ${suggest`space --reclaim --yes`}`),
    )
  // The user may have raised the quota in the inventory already, so that only the restart is missing.
  if (hasRoom(cluster)) {
    await confirm('restart the members with the larger quota of the inventory')
    return cluster
  }
  const byHand = `set ${setting} in the settings of the inventory to ${larger ?? 'more than the 8GiB that etcd recommends'}`
  if (larger !== undefined) {
    await confirm(`raise the quota to ${larger} in the inventory and restart the members`)
    const edit = (source: string): Edited => withQuota(source, full, larger)
    // `toMake` is shown if the user must edit the file by hand, and `leadsTo` checks the edited inventory. `outdated`
    // would list old values that should not remain elsewhere in the file.
    const edited = await changeInventoryFile(session, {
      edit,
      toMake: [byHand],
      outdated: [],
      leadsTo: hasRoom,
      isConfirmed: true,
    })
    if (edited.kind === 'edited') return edited.cluster
  }
  throw refusal(`${byHand}, and run the same command again`)
}

/** Doubles the quota until the data fits. Undefined if even 8 GiB, the most that etcd recommends, are too few. */
export function largerQuota(full: readonly MemberDatabase[]): string | undefined {
  let mebibytes = Math.ceil(Math.max(...full.map(({ quotaBytes }) => quotaBytes)) / 2 ** 20)
  while (mebibytes < maxQuotaMiB) {
    mebibytes = Math.min(maxQuotaMiB, 2 * mebibytes)
    const quotaBytes = mebibytes * 2 ** 20
    if (!full.some((database) => isTight({ ...database, quotaBytes })))
      return mebibytes % 1024 === 0 ? `${mebibytes / 1024}GiB` : `${mebibytes}MiB`
  }
  return undefined
}

/** Edits the quota of each node that has its own, and that of the cluster for the others. */
export function withQuota(source: string, nodes: readonly { name: string }[], to: string): Edited {
  const syntax = syntaxOf(source)
  if ('why' in syntax) return { kind: 'computed', why: syntax.why }
  // `owner` is the path of a node, or empty for the cluster. `from` is set only if a quota is written at that place.
  const editAt = (...owner: string[]): InventoryEdit => {
    const path = [...owner, 'settings', setting]
    const written = whereWritten(syntax.file, path)
    return { path, to, ...(written.kind === 'literal' && { from: valueOf(written.literal) }) }
  }
  const edits = nodes
    .map(({ name }) => editAt('nodes', name))
    .map((nodeEdit) => (nodeEdit.from === undefined ? editAt() : nodeEdit))
  return editInventory(source, edits)
}

const setting = 'quota-backend-bytes'
const maxQuotaMiB = 8192
