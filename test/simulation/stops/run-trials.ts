import { refusalOn } from '#engine/problem.ts'
import { stopChecks, type StopCheck } from '#preflight/quorum/stop-checks.ts'
import { withFlag } from '../../life/commands.ts'
import { answerOf } from '../answer.ts'
import type { World } from '../model/world.ts'
import { runCommand } from '../run-command.ts'
import { setUp, withOptions } from '../steps.ts'
import { ending, obeying, removing, resetWithLostMember, stopping } from './commands.ts'

interface Outcome {
  /** How many of the members that ran before were stopped or restarted. */
  stopped: number
  exitCode: number
  /** The output has the message of the added check. */
  namesCheck: boolean
  asksForDowntime: boolean
}

/** What one call does with each kind of added check. */
export interface Outcomes {
  /** Consent does not override the check, and the user gives it. */
  firm: Outcome
  firmWithoutConsent: Outcome
  /** Like `firm`, but the check refuses only once a member has been stopped. */
  late: Outcome
  /** Like `firm`, but with `mayClearUp`. The cause does not clear up. */
  postponed: Outcome
  /** Consent overrides the check, and the user gives only `--yes`. */
  withoutConsent: Outcome
  withConsent: Outcome
}

const message = 'the added check refuses'

/** Returns the outcomes of each call. */
export async function runTrials(): Promise<Record<string, Outcomes>> {
  const outcomes: Record<string, Outcomes> = {}
  for (const table of [obeying, stopping, removing, ending]) {
    for (const { call, ...shape } of Object.values(table).flat()) {
      const { before } = await setUp({ ...shape, commands: [], faults: [] })
      // A call is split at its spaces, so it cannot contain the path of this clone.
      const args = withOptions(call, '--yes', '--json').map((word) =>
        word === 'playbook.ts' ? `${import.meta.dirname}/${word}` : word,
      )
      // The other commands have no such option.
      const consenting = table === obeying || table === stopping ? withFlag(args, '--allow-downtime') : args
      outcomes[call] = {
        firm: await runWithCheck(before, consenting, { consentOverrides: false }),
        firmWithoutConsent: await runWithCheck(before, args, { consentOverrides: false }),
        late: await runWithCheck(before, consenting, { consentOverrides: false, allowedStops: 1 }),
        postponed: await runWithCheck(before, consenting, { consentOverrides: false, mayClearUp: true }),
        withoutConsent: await runWithCheck(before, args, { consentOverrides: true }),
        withConsent: await runWithCheck(before, consenting, { consentOverrides: true }),
      }
    }
  }
  return outcomes
}

/** Returns the exit codes of the ways to repair a cluster that has lost both a member and the password of root. */
export async function repairLockedOutCluster(): Promise<Record<string, number>> {
  const { call, ...shape } = resetWithLostMember
  const { before } = await setUp({ ...shape, commands: [], faults: [] })
  const exitCodes: Record<string, number> = {}
  for (const each of ['member replace node3', call, `${call} --allow-downtime`])
    exitCodes[each] = (await runCommand(before, withOptions(each, '--yes'))).exitCode
  return exitCodes
}

async function runWithCheck(
  before: World,
  args: readonly string[],
  { allowedStops = 0, ...entry }: Omit<StopCheck, 'check'> & { allowedStops?: number },
): Promise<Outcome> {
  const stoppedHosts = new Set<number>()
  const noteStops = (world: World): undefined => {
    for (const [index, { process }] of before.machines.entries())
      if (process !== undefined && world.machines[index]?.process?.pid !== process.pid) stoppedHosts.add(index)
  }
  stopChecks.push({
    check: (_, { member }) => (stoppedHosts.size < allowedStops ? undefined : refusalOn(member, { message })[0]),
    ...entry,
  })
  const { exitCode, output } = await runCommand(before, args, { harmIn: noteStops }).finally(() => stopChecks.pop())
  const { asksForDowntime } = answerOf(exitCode, output)
  return { stopped: stoppedHosts.size, exitCode, namesCheck: output.includes(message), asksForDowntime }
}
