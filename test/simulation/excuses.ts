import { unitPath } from './model/service.ts'
import { storesOn, type World } from './model/world.ts'
import { isRestoring } from './user.ts'

export interface Finding {
  check: 'Safe' | 'Honest' | 'Live' | 'Same end'
  message: string
  /** The shortest steps that lead to it. */
  trace: string[]
  /** How many states show it. */
  count: number
}

/** The states from which no advice in the simulation can lead out. They are exempt from Honest and Live. */
export function isBeyondAdvice(world: World): boolean {
  // The model has no backups.
  const isAllLost = world.machines.flatMap(storesOn).length === 0 || hasOnlyEndedData(world)
  // Only its previous tool can start a member that is not adopted yet.
  const isForeignStopped = world.machines.some(
    ({ process, data, files }) => data && !process && files.has('/etc/default/etcd') && files.has(unitPath('etcd')),
  )
  return isAllLost || isForeignStopped
}

/** No command takes the data of an ended cluster by itself, except the restore that has ended it. */
function hasOnlyEndedData(world: World): boolean {
  const all = world.machines.flatMap(({ isDead, data, renamed }) => (isDead ? [] : [data, ...Object.values(renamed)]))
  return !isRestoring(world) && all.every((each) => each?.clusterId !== world.etcd.id)
}

interface Excuse {
  scenario: RegExp
  /** Matches `CHECK: MESSAGE`. */
  finding: RegExp
  /** Matches the finding's shortest trace, with `; ` between its steps. */
  trace?: RegExp
  why: string
}

/** The findings that do not fail a run. Those of the check Safe have no excuse. */
const excuses: Excuse[] = [
  {
    scenario: /^adopt$/,
    finding: /^Same end: node\d has the enabled units etcd,etcd-prod$/,
    why: 'The unit of a stopped etcd of another tool is unknown. `member replace` warns that it must be disabled.',
  },
  {
    scenario: /^grow-from-one$/,
    finding: /^Honest: member (add|remove) node\d is refused: the operation member add is unfinished$/,
    why: 'This advice is for a later node. `status` also names the unfinished add, and the refusal puts that first.',
  },
  {
    scenario: /^replace-of-two$/,
    finding: /^Honest: recover.* is refused: no host has data or a backup/,
    why: 'The only voter is lost. The refusal names the snapshot that the replacement has saved.',
  },
  {
    scenario: /^remove-of-two$/,
    finding:
      /^(Honest: recover is refused: no host has data or a backup of this cluster|Live: (no advice is left|the advice goes round: member remove node2, member remove node2 --abort))$/,
    trace: /^member remove node2( @([6-9]|\d\d))?; (wipe|kill) node1\b/,
    why: 'The only voter is lost after the removal. Only the snapshot is left, which the removal and `recover` name.',
  },
  {
    scenario: /^add-in-rotation$/,
    finding: /^Honest: rotate-certs --ca --continue is refused: node\d is needed for quorum/,
    trace: /; member add node3 --abort;/,
    why: 'The user has cancelled the add of the third member. Two restart only with `--allow-downtime`, which is named.',
  },
  {
    scenario: /^replace-in-downgrade$/,
    finding: /^Honest: recover.* is refused: the database of .+ was written by etcd 3\.6/,
    why: 'The inventory has the older release already, and only `recover` reads the data. It names the edit.',
  },
  {
    scenario: /^recover-large$/,
    finding: /^Honest: recover --gone node\d( --from node\d)? is refused: .* cannot be reached, but may still serve/,
    why: 'A second recovery asks again about the hosts of the first. Without a terminal, it names the whole `--gone`.',
  },
  {
    scenario: /^exec-rolling$/,
    finding: /^Honest: exec --rolling --continue is refused: the member is not healthy/,
    why: 'The command starts no member that it has not stopped. `status` names `start` before it.',
  },
  {
    scenario: /^exec-rolling$/,
    finding: /^Same end: node\d has the file \S+\/rolling$/,
    why: 'The marks are deleted after the record, so that no host gets a second turn. The next run ignores them.',
  },
]

export function excuseFor(scenario: string, { check, message, trace }: Finding): string | undefined {
  if (check === 'Safe') return undefined
  return excuses.find(
    (excuse) =>
      excuse.scenario.test(scenario) &&
      excuse.finding.test(`${check}: ${message}`) &&
      (excuse.trace?.test(trace.join('; ')) ?? true),
  )?.why
}
