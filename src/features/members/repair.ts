import { shellFile } from '#base/shell-file.ts'
import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import type { Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import type { RunOutcome } from '#engine/run-context.ts'
import type { NodeName } from '#inventory/model.ts'
import { activeAlarms, withoutAlarms } from '#observe/active-alarms.ts'
import { memberToAsk } from '#observe/ask-cluster.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { compareHashes, hasDifferences, type Hashes } from '#observe/integrity/compare-hashes.ts'
import { readHashes } from '#observe/integrity/read-hashes.ts'
import { isHealthy } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { integrityOf } from '#preflight/data/differing.ts'
import type { RunAbout } from '#session/operation/run.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { integrityProblems } from '#session/stages/same-data.ts'

/** Refuses a replacement if the remaining members' data differs, because the new member may copy any of them. */
export function checkRemainingData(hashes: Hashes, name: NodeName, observed: ObservedState): Problem[] {
  // Tell a stopped member by its missing hash, not by its health: during the alarm CORRUPT, no member is healthy.
  const isDown = hashes.members.some((each) => each.name === name && 'why' in each)
  const all = integrityOf(hashes, isDown ? name : undefined)
  const remaining = compareHashes({ ...hashes, members: hashes.members.filter((each) => each.name !== name) })
  const lacksHashOfHealthyMember = remaining.members.some(
    (each) => each.hash === null && isHealthy(reached(observed, each.name)),
  )
  const isSuspect = hasDifferences(all) || isCorrupt(observed)
  // If any data is damaged, the remaining members are trusted only if every healthy one has been compared.
  if (!hasDifferences(remaining) && !(isSuspect && lacksHashOfHealthyMember)) return []
  return integrityProblems(all, `${name} cannot be replaced, as it could get wrong data: ${all.message}`)
}

/** Replaces the member, then clears the alarm CORRUPT if all members have the same data. */
export async function replaceAndDisarm(
  session: Session,
  options: ChangeOptions,
  stages: readonly EtcdStage[],
  { observed, about }: { observed: ObservedState; about: RunAbout & ClusterChange },
): Promise<RunOutcome<ObservedState>> {
  // Keep the record until the alarm is cleared. Otherwise a rerun after an interruption would replace the member again.
  const locatedRecord = { ...about.locatedRecord, ...(isCorrupt(observed) && { stays: true as const }) }
  const joined = await runStages(session, stages, options, { ...about, locatedRecord })
  if (!isCorrupt(observed) && !isCorrupt(joined.observed)) return joined
  const integrity = integrityOf(await readHashes(session, joined.observed))
  const isEqual = integrity.verdict === 'equal'
  // End the operation even if the data still differs, because its record would block the next repair.
  const outcome = await runStages(session, isEqual ? [disarmStage] : [], options, about)
  const message = `${about.joins} was replaced, but the alarm CORRUPT stays: ${integrity.message}`
  refuse(session, isEqual ? [] : integrityProblems(integrity, message))
  return outcome
}

function isCorrupt(observed: ObservedState): boolean {
  return activeAlarms(observed).some(({ kind }) => kind === 'CORRUPT')
}

const disarm: EtcdStep = {
  name: 'alarm',
  next: ({ cluster }, observed) => {
    const node = memberToAsk(cluster, observed)
    if (node === undefined || !isCorrupt(observed)) return []
    return [
      {
        host: node.name,
        what: 'clear the alarm CORRUPT',
        why: 'all members have the same data',
        script: { text: disarmScript, args: memberAccess(cluster, node) },
        timeoutMs: 90_000,
        predict: withoutAlarms,
      },
    ]
  },
}

const disarmStage: EtcdStage = {
  name: 'the cluster accepts writes again',
  steps: [disarm],
  reached: ({ cluster }, observed) => memberToAsk(cluster, observed) !== undefined && !isCorrupt(observed),
  waitUntilReached: true,
}

const disarmScript = shellFile(import.meta.url, './disarm.sh')
