import { rejectionReasons, type RejectionReason } from '#observe/clients/rejections.ts'
import type { DiagnosisFacts, LoggedSign } from '../facts.ts'
import { bursts, type Burst } from '../spans.ts'
import { runsAt } from '../symptoms/commands.ts'

/**
 * Groups rejected connections into bursts. Drops a burst that lies wholly within commands of etcd-deploy, because they
 * test certificates themselves, and report the clients that are rejected meanwhile.
 */
export function rejectedBursts(facts: DiagnosisFacts, signs: readonly LoggedSign[]): Burst<LoggedSign>[] {
  return bursts(signs, 300_000).filter(({ items }) => items.some(({ atMs }) => runsAt(facts.runs, atMs).length === 0))
}

export function rejectionReason({ name }: LoggedSign): RejectionReason | undefined {
  return rejectionReasons.find((reason) => reason === name)
}
