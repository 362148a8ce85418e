import { randomUUID } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'

import { usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { finishCommand, type OperationRecord } from '#engine/operation.ts'
import { refusal, type Problem } from '#engine/problem.ts'
import { holdsIn, MemberHeld } from '#observe/holds.ts'
import { observeHosts } from '#observe/hosts.ts'
import { abortLine } from '#preflight/unfinished.ts'
import type { RecordVerdict } from '#session/operation/host-records.ts'
import { beginOperation } from '#session/operation/record.ts'
import { runOperation, type BeforeRun, type OperationOptions, type OperationPlan } from '#session/operation/run.ts'
import { withSession, type Reconnect, type Session } from '#session/session.ts'
import { warnOfUnfinished } from '#session/stages/run-stages.ts'
import { warnOfDependents } from '#session/warn-of-dependents.ts'
import { LockedHosts } from './locked-hosts.ts'
import { confirmOtherEtcds, etcdCountProbe } from './other-etcds.ts'
import { awaitHost } from './reboot.ts'
import { commandChecksum } from './record-rules.ts'
import { recordedJob, rollingArgs } from './recorded-job.ts'
import { argumentsOf, type RollingJob } from './rolling-job.ts'
import { cancelTurns, takeTurns } from './turns.ts'

export interface RollingOptions extends OperationOptions {
  sudo?: true
  reboot?: true | 'if-needed'
}

const operationName = 'exec --rolling'

/**
 * Runs a command on one host after the other, each while its member is stopped. The run is a resumable operation: until
 * it ends, the controller and the hosts keep a record of it.
 */
export function execRolling(words: readonly string[], options: RollingOptions): Promise<ExitCode> {
  const hasWork = words.length > 0 || options.reboot !== undefined
  return withSession({ command: operationName, printsHostOutput: true }, options, (session, reconnect) => {
    const { on: selectedNodes } = session
    const reboot = options.reboot === true ? 'always' : (options.reboot ?? 'never')
    const job = {
      words,
      sudo: options.sudo === true,
      reboot,
      on: selectedNodes === undefined ? null : [...selectedNodes],
    } as const
    if (!hasWork && options.abort !== true && (job.sudo || selectedNodes !== undefined))
      throw usageError('--sudo and --on need a command', 'an unfinished run keeps its own options')
    return runOperation(session, options, {
      name: operationName,
      confirmClaim: (unverifiedRecord) => confirmJob(unverifiedRecord, hasWork ? job : undefined, options),
      observe: () => observeHosts(session, [etcdCountProbe]),
      decide: (beforeRun) =>
        Promise.resolve(decide(session, { options, reconnect }, hasWork ? job : undefined, beforeRun)),
    })
  })
}

/**
 * Plans a new run, or the continuation or cancellation of an unfinished one, which `resumedRecord` describes.
 * `requestedJob` is the work on this command line, if it names any. `suspended` is another unfinished operation, which
 * is paused until this run has ended.
 */
function decide(
  session: Session,
  { options, reconnect }: { options: RollingOptions; reconnect: Reconnect },
  requestedJob: RollingJob | undefined,
  { resumedRecord, suspended, observed }: BeforeRun,
): OperationPlan | undefined {
  const { cluster, emit } = session
  const cancels = options.abort === true
  if (resumedRecord === undefined && (cancels || options.continue === true)) {
    emit({ type: 'note', message: `no ${operationName} is unfinished` })
    return undefined
  }
  const finishLine = continueCommand()
  const holds = holdsIn(cluster, observed)
  const record =
    resumedRecord ??
    beginOperation({ name: operationName, args: { id: randomUUID(), ...requestedJob }, finish: finishLine }, suspended)
  return {
    record,
    check: async () => {
      if (resumedRecord !== undefined) return cancels ? [] : checkSameJob(resumedRecord, requestedJob)
      return [...holds].flatMap(([name, hold]) => (session.on?.has(name) ? { error: new MemberHeld(name, hold) } : []))
    },
    ask: async () => {
      if (!cancels) warnOfDependents(session, recordedJob(record).on ?? [...observed.hosts.keys()], observed)
      // A reboot also stops the members of other clusters on the same hosts, so ask before the run begins.
      if (resumedRecord === undefined && recordedJob(record).reboot !== 'never')
        await confirmOtherEtcds(session, observed)
    },
    run: async (_, { locatedRecord }) => {
      try {
        // The interrupted run may have left a host in the middle of its reboot.
        if (resumedRecord !== undefined && !cancels && recordedJob(resumedRecord).reboot !== 'never')
          for (const node of cluster.nodes.filter(({ name }) => !holds.has(name)))
            await awaitHost({ session, record, reconnect }, node)
        // A "turn" is the work on one host, from the stop of its member to its start.
        await LockedHosts.during(session, (hosts) =>
          (cancels ? cancelTurns : takeTurns)({ hosts, locatedRecord, options, reconnect }),
        )
        session.wantsLeaderBack?.(session)
        return { observed }
      } catch (error) {
        await warnOfUnfinished(session)
        throw error
      }
    },
    report: () => Promise.resolve(),
  }
}

function continueCommand(): string {
  return suggest`exec --rolling --continue`
}

/**
 * Verifies a record that the hosts have, but not this controller. The user must type the command again, or one host
 * could forge a command for the others. Cancelling a run needs no command, and its record stays unverified.
 */
function confirmJob(
  unverifiedRecord: OperationRecord,
  requestedJob: RollingJob | undefined,
  options: RollingOptions,
): RecordVerdict {
  // `claimed` marks the record as unverified.
  if (options.abort === true) return { claimed: true }
  const { id, wordsSha256 } = rollingArgs(unverifiedRecord)
  const isSameJob =
    requestedJob !== undefined &&
    commandChecksum(requestedJob.words) === wordsSha256 &&
    isDeepStrictEqual(
      argumentsOf(requestedJob),
      argumentsOf({ ...recordedJob(unverifiedRecord), words: requestedJob.words }),
    )
  if (isSameJob) return { args: { id, ...requestedJob }, finish: continueCommand() }
  return {
    code: 'operation-unfinished',
    lacks: [
      'operation.json below /var/lib/etcd-deploy on the hosts has the words of its command; if not, ask who has begun it',
    ],
  }
}

/** Refuses if the command line names other work than the unfinished run. */
export function checkSameJob(resumedRecord: OperationRecord, requestedJob: RollingJob | undefined): Problem[] {
  if (
    requestedJob === undefined ||
    isDeepStrictEqual(argumentsOf(requestedJob), argumentsOf(recordedJob(resumedRecord)))
  )
    return []
  return refusal({
    code: 'operation-unfinished',
    message: `an ${operationName} with another command or other options is unfinished`,
    tried: 'compare the command line with the operation record',
    answered: `started at ${resumedRecord.since} by ${resumedRecord.controller}`,
    next: [
      `finish it, with the earlier command: ${finishCommand(resumedRecord)}`,
      `or cancel it, before you run another command: ${abortLine(resumedRecord)}`,
    ],
  })
}
