import * as z from 'zod'

import type { ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { editInventoryFile } from '#editing/edit.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { deliver, refuseUndeliverable, type DeliveryOptions } from '#features/delivery/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { memberList } from '#observe/members.ts'
import { hostsOf } from '#observe/new-nodes.ts'
import { sharedCaProblems } from '#preflight/certificates/signer.ts'
import { mayCutClients, watchClients } from '#session/clients/before.ts'
import type { Cut } from '#session/clients/cut.ts'
import { beginPause } from '#session/clients/pause.ts'
import { confirmRestarts } from '#session/confirm.ts'
import { argumentsReader } from '#session/operation/arguments.ts'
import { confirmedIf, type Verdict } from '#session/operation/claims.ts'
import { beginOperation } from '#session/operation/record.ts'
import { runOperation, type BeforeRun, type OperationOptions, type Plan } from '#session/operation/run.ts'
import { proveThen } from '#session/prove-then.ts'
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

/** Changes a running cluster from http to https. Reads the current stage from the URLs on which its members listen. */
export function tlsEnable(options: TlsEnableOptions): Promise<ExitCode> {
  return withSession({ command: operationName }, options, (session) =>
    runOperation(session, options, {
      name: operationName,
      confirmClaim: (claim) => confirmMode(session, claim, options),
      cancellation: { undo: () => undo(session) },
      observe: () => observeHosts(session),
      decide: (found) => decide(session, options, found),
    }),
  )
}

/** `--continue` names no mode, so the inventory or `pki/` must have it. */
async function confirmMode(
  { cluster, state }: Session,
  claim: OperationRecord,
  options: TlsEnableOptions,
): Promise<Verdict> {
  const { told, args: announced } = announcedPause(await state.openPki(), claim)
  const isNamed = cluster.tls.mode !== 'off' || options.continue !== true
  const mode = announced?.['mode'] ?? (isNamed ? modeOf(cluster, undefined, options) : undefined)
  return confirmedIf(options.abort === true || mode === tlsArgs(claim).mode, { finish: finishOf(), told })
}

/** No member uses TLS yet, so only the inventory must change back to `tls.mode: 'off'`. */
async function undo(session: Session): Promise<void> {
  const { mode } = session.cluster.tls
  if (mode !== 'off') await editInventoryFile(session, [{ path: ['tls', 'mode'], from: mode, to: 'off' }])
}

async function decide(
  whole: Session,
  options: TlsEnableOptions,
  { observed: all, own }: BeforeRun,
): Promise<Plan | undefined> {
  const session = withoutNewNodes(whole, all)
  const observed = hostsOf(session.cluster, all)
  const { emit, cluster: before } = session
  if (own === undefined && memberList(observed)?.every(({ peerUrls }) => peerUrls.every(isHttps)) === true) {
    emit({ type: 'note', message: 'members already connect to each other with TLS, and no tls enable is unfinished' })
    return undefined
  }
  const mode = modeOf(before, own, options)
  const cluster = { ...before, tls: { ...before.tls, mode } }
  const finish = finishOf()
  const passes = options.continue === true || options.pause === false
  const deliveries = new PauseDeliveries(cluster, options)
  const record = own ?? beginOperation({ name: operationName, args: { mode }, finish })
  const pause = { operation: record.since, change: 'endpoints' } as const
  return {
    record,
    check: async () => {
      if (own === undefined) await session.state.provePassphrase(await session.state.openPkiToSign())
      await refuseEarly({ ...session, cluster }, observed, { recorded: own, operation: operationName, ...enablingTls })
      if (own === undefined) await refuseUndeliverable({ ...session, cluster }, options)
      return own === undefined ? sharedCaProblems(cluster) : []
    },
    needs: { leadsTo: cluster, clientFiles: own === undefined || !passes, secrets: own === undefined },
    ask: async () => {
      if (own === undefined) await confirmRestarts(session, options, 'to use TLS', observed)
      await watchClients(session)
    },
    snapshot: { of: session },
    editInventory: async (keep) => {
      const edits = before.tls.mode === 'off' ? [{ path: ['tls', 'mode'], from: 'off', to: mode }] : []
      await editInventoryFile(session, edits, { beforeWriting: () => keep() })
      return { cluster }
    },
    mayPass: async (edited) =>
      (await deliveries.mayPass(edited)) && mayCutClients(edited, closingHttp(record), options),
    report: async (edited, { pausedAt }, { intent }) => {
      const store = await session.state.openPkiToSign()
      const prove = async (): Promise<void> => {
        if (store !== undefined) await proveCertificates(edited, options, store, { operation: operationName })
      }
      await proveThen(edited, prove, async () => {
        if (pausedAt === undefined) emit({ type: 'note', message: 'members now accept only TLS connections' })
        else await beginPause(edited, pause)
        if (!deliveries.isHeld) await deliver(edited, options, pausedAt === undefined ? 'all' : 'nothing')
      }).catch(async (error: unknown) => {
        if (pausedAt !== undefined && !session.signal.aborted) await warnOfUnfinished(edited)
        throw error
      })
      if (pausedAt !== undefined && store !== undefined)
        await exportForClients(edited, store, pausedAt, {
          intent,
          next: finish,
          clients: { ...pause, again: suggest`tls enable` },
        })
      deliveries.refuseIfHeld(operationName, finish)
    },
  }
}

function closingHttp({ since }: OperationRecord): Cut {
  return {
    what: 'the members will close http',
    fix: [`give each client its TLS files and the https endpoints: ${suggest`endpoints`}`],
    change: 'endpoints',
    afterPauseOf: since,
  }
}

function finishOf(): string {
  return suggest`tls enable --continue`
}

const tlsArgs = argumentsReader({ mode: z.literal(['mutual', 'server']) })

function modeOf(cluster: Cluster, own: OperationRecord | undefined, options: TlsEnableOptions): 'mutual' | 'server' {
  const recorded = tlsArgs(own).mode
  if (recorded !== undefined) return recorded
  if (cluster.tls.mode !== 'off') return cluster.tls.mode
  return options.mode ?? 'mutual'
}
