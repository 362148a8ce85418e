import * as z from 'zod'

import type { ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { editInventoryFile } from '#editing/edit.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { deliver, refuseUndeliverableIfNeeded, type DeliveryOptions } from '#features/delivery/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { memberList } from '#observe/members.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { sharedCaProblems } from '#preflight/certificates/signer.ts'
import { checkNoneHeld } from '#preflight/holds.ts'
import { mayDisruptClients, watchClients } from '#session/clients/before.ts'
import type { Disruption } from '#session/clients/disruption.ts'
import { beginPause } from '#session/clients/pause.ts'
import { confirmRestarts } from '#session/confirm.ts'
import { argumentsReader } from '#session/operation/arguments.ts'
import { confirmedIf, type RecordVerdict } from '#session/operation/host-records.ts'
import { beginOperation } from '#session/operation/record.ts'
import { runOperation, type BeforeRun, type OperationOptions, type OperationPlan } from '#session/operation/run.ts'
import { checkThenAlways } from '#session/prove-then.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { warnOfUnfinished } from '#session/stages/run-stages.ts'
import { withoutNewNodes } from '#session/without-new-nodes.ts'
import { announcedPause } from '../announced-pause.ts'
import { exportForClients } from '../export-at-pause.ts'
import { PauseDeliveries } from '../pause-deliveries.ts'
import { proveCertificates } from '../verify.ts'
import { isHttps, enablingTls } from './tls-stages.ts'

export interface TlsEnableOptions extends OperationOptions, DeliveryOptions {
  mode?: 'mutual' | 'server'
}

const operationName = 'tls enable'

/**
 * Changes a running cluster from http to https. It pauses while the members serve both, so that the user can switch the
 * clients, and `--continue` then closes http. Reads the current stage from the URLs on which the members listen.
 */
export function tlsEnable(options: TlsEnableOptions): Promise<ExitCode> {
  return withSession({ command: operationName }, options, (session) =>
    runOperation(session, options, {
      name: operationName,
      confirmClaim: (unverifiedRecord) => confirmMode(session, unverifiedRecord, options),
      cancellation: { undo: () => undo(session) },
      observe: () => observeHosts(session),
      decide: (beforeRun) => decide(session, options, beforeRun),
    }),
  )
}

/**
 * Verifies the TLS mode in the record of an unfinished `tls enable` that only the hosts have, where root could have
 * forged it. `--continue` names no mode, so the inventory or `pki/` must confirm it.
 */
async function confirmMode(
  { cluster, state }: Session,
  unverifiedRecord: OperationRecord,
  options: TlsEnableOptions,
): Promise<RecordVerdict> {
  // `pki/` notes the pause whose instructions were printed (`told`), and the arguments of the operation at that time.
  const { told, args: announced } = announcedPause(await state.openPki(), unverifiedRecord)
  const isModeKnown = cluster.tls.mode !== 'off' || options.continue !== true
  const mode = announced?.['mode'] ?? (isModeKnown ? modeOf(cluster, undefined, options) : undefined)
  return confirmedIf(options.abort === true || mode === tlsArgs(unverifiedRecord).mode, {
    finish: finishCommand(),
    told,
  })
}

/** Undoes the operation for `--abort`. No member uses TLS yet, so only the inventory goes back to `tls.mode: 'off'`. */
async function undo(session: Session): Promise<void> {
  const { mode } = session.cluster.tls
  if (mode !== 'off') await editInventoryFile(session, [{ path: ['tls', 'mode'], from: mode, to: 'off' }])
}

/**
 * Describes the operation to `runOperation`, which calls these functions in order. `resumedRecord` is set if an earlier
 * run has begun it. Returns undefined if there is nothing to do.
 */
async function decide(
  fullSession: Session,
  options: TlsEnableOptions,
  { observed: allHosts, resumedRecord }: BeforeRun,
): Promise<OperationPlan | undefined> {
  const session = withoutNewNodes(fullSession, allHosts)
  const observed = hostsOf(session.cluster, allHosts)
  const { emit, cluster: clusterBefore } = session
  if (resumedRecord === undefined && memberList(observed)?.every(({ peerUrls }) => peerUrls.every(isHttps)) === true) {
    emit({ type: 'note', message: 'members already connect to each other with TLS, and no tls enable is unfinished' })
    return undefined
  }
  const mode = modeOf(clusterBefore, resumedRecord, options)
  const cluster = { ...clusterBefore, tls: { ...clusterBefore.tls, mode } }
  const finish = finishCommand()
  const passesPause = options.continue === true || options.pause === false
  // Copies the clients' TLS files to their machines. If that fails, it holds the operation at the pause (`isHeld`).
  const deliveries = new PauseDeliveries(cluster, options)
  const record = resumedRecord ?? beginOperation({ name: operationName, args: { mode }, finish })
  const pause = { operation: record.since, change: 'endpoints' } as const
  return {
    record,
    check: async () => {
      const held = checkNoneHeld(cluster, observed, operationName)
      if (held.length > 0) return held
      if (resumedRecord === undefined) await session.state.provePassphrase(await session.state.openPkiToSign())
      await refuseEarly({ ...session, cluster }, observed, {
        recorded: resumedRecord,
        operation: operationName,
        ...enablingTls,
      })
      if (resumedRecord === undefined) await refuseUndeliverableIfNeeded({ ...session, cluster }, options)
      return resumedRecord === undefined ? sharedCaProblems(cluster) : []
    },
    // What the controller must be able to do, checked before the first question: issue the certificates of this
    // cluster, write the clients' files, and read the secrets.
    needs: {
      leadsTo: cluster,
      clientFiles: resumedRecord === undefined || !passesPause,
      secrets: resumedRecord === undefined,
    },
    ask: async () => {
      if (resumedRecord === undefined) await confirmRestarts(session, options, 'to use TLS', observed)
      await watchClients(session)
    },
    snapshot: { of: session },
    editInventory: async (saveRecord) => {
      const edits = clusterBefore.tls.mode === 'off' ? [{ path: ['tls', 'mode'], from: 'off', to: mode }] : []
      await editInventoryFile(session, edits, { beforeWriting: () => saveRecord() })
      return { cluster }
    },
    // Whether the run may go past the pause and close http, which it does only if the clients are ready. `edited` is
    // the session with the edited inventory.
    mayPass: async (edited) =>
      (await deliveries.mayPass(edited)) && mayDisruptClients(edited, closingHttp(record), options),
    report: async (edited, { pausedAt }, { locatedRecord }) => {
      const store = await session.state.openPkiToSign()
      const verify = async (): Promise<void> => {
        if (store !== undefined) await proveCertificates(edited, options, store, { operation: operationName })
      }
      // The second function runs even if the TLS handshakes of the first one fail.
      await checkThenAlways(edited, verify, async () => {
        if (pausedAt === undefined) emit({ type: 'note', message: 'members now accept only TLS connections' })
        else await beginPause(edited, pause)
        // The last argument says which failures of the delivery throw: at the pause, they are only warnings.
        if (!deliveries.isHeld) await deliver(edited, options, pausedAt === undefined ? 'all' : 'nothing')
      }).catch(async (error: unknown) => {
        if (pausedAt !== undefined && !session.signal.aborted) await warnOfUnfinished(edited)
        throw error
      })
      if (pausedAt !== undefined && store !== undefined)
        await exportForClients(edited, store, pausedAt, {
          locatedRecord,
          next: finish,
          clients: { ...pause, again: suggest`tls enable` },
        })
      deliveries.refuseIfHeld(operationName, finish)
    },
  }
}

function closingHttp({ since }: OperationRecord): Disruption {
  return {
    what: 'the members will close http',
    fix: [`give each client its TLS files and the https endpoints: ${suggest`endpoints`}`],
    change: 'endpoints',
    afterPauseOf: since,
  }
}

function finishCommand(): string {
  return suggest`tls enable --continue`
}

const tlsArgs = argumentsReader({ mode: z.literal(['mutual', 'server']) })

function modeOf(
  cluster: Cluster,
  resumedRecord: OperationRecord | undefined,
  options: TlsEnableOptions,
): 'mutual' | 'server' {
  const recorded = tlsArgs(resumedRecord).mode
  if (recorded !== undefined) return recorded
  if (cluster.tls.mode !== 'off') return cluster.tls.mode
  return options.mode ?? 'mutual'
}
