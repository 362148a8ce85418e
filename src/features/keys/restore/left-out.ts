import { keyText } from '../key-text.ts'
import { firstOf, keysText } from '../selection.ts'

/** The numbers of keys that differ from the past state, but that `keys restore` does not write, by reason. */
export interface LeftOut {
  /** They had or have a lease. */
  leased: number
  /** They need `--overwrite`. */
  changed: number
  /** They need `--prune`. */
  created: number
  /** With `--undo`: they were written again after the restore. */
  rewritten: number
  /** The controllers of Kubernetes create them again. */
  recreated: number
  /** Kubernetes had begun to delete them. */
  terminating: number
  /** Their owners do not come back. */
  orphaned: number
  /** Their owners were created again, with another UID. */
  disowned: number
  /** Present claims that would lose their volume. */
  bound: number
  /** They need `--allow-undecryptable`. */
  undecryptable: number
  /** Services whose address or node port another one has now. */
  taken: number
  /** Namespaces that would be deleted while objects stay in them. */
  inhabited: number
}

export type Reason = keyof LeftOut

/** What a restore leaves out: the numbers, and the names of the keys. */
export interface Omissions {
  leftOut: LeftOut
  /** The first 1,000 keys for each reason. Bytes that are not printable are written as `\xHH`. */
  leftOutKeys: Partial<Record<Reason, string[]>>
}

const texts: Record<Reason, string> = {
  changed: 'changed since then; --overwrite resets such keys',
  created: 'created since then; --prune deletes such keys',
  leased: 'with a lease, then or now; such keys belong to the client that renews the lease',
  rewritten: 'written again after that restore',
  recreated: 'that Kubernetes creates again',
  terminating: 'whose deletion had already begun; an earlier moment has such keys',
  orphaned: 'whose owner is left out, as Kubernetes deletes such keys',
  disowned: 'whose owner was created again; delete the new owner first, or reset it with --overwrite',
  bound: 'of a claim that has a volume now, which Kubernetes might delete; to accept that, use kubectl delete first',
  undecryptable: 'that kube-apiserver may be unable to decrypt; --allow-undecryptable writes such keys',
  taken: 'whose address or port is taken; create such a Service again, or delete the other one first',
  inhabited: 'of a namespace that still has objects; kubectl delete namespace removes both',
}

export const reasons = Object.keys(texts) as Reason[]

export function nothingLeftOut(): Omissions {
  return {
    leftOut: Object.fromEntries(reasons.map((reason) => [reason, 0])) as Record<Reason, number>,
    leftOutKeys: {},
  }
}

export function leaveOut({ leftOut, leftOutKeys }: Omissions, reason: Reason, key: Buffer): void {
  if (leftOut[reason]++ < 1000) (leftOutKeys[reason] ??= []).push(keyText(key))
}

export function leftOutLines({ leftOut, leftOutKeys }: Omissions): string[] {
  return reasons.flatMap((reason) => {
    const [count, keys = []] = [leftOut[reason], leftOutKeys[reason]]
    if (count === 0) return []
    // The first key of each directory comes first, so that many keys of one kind do not hide another kind.
    const directories = [...Map.groupBy(keys, (key) => key.slice(0, key.lastIndexOf('/') + 1)).values()]
    const firsts = directories.flatMap((directoryKeys) => directoryKeys.slice(0, 1))
    const isRoutine = reason === 'leased' || reason === 'recreated'
    const named = firstOf(isRoutine ? firsts : [...new Set([...firsts, ...keys])], 8, count)
    return [`  leave out ${keysText(count)} ${texts[reason]}:`, ...named.map((line) => `    ${line}`)]
  })
}
