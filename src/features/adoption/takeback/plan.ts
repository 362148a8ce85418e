import { usageError } from '#base/errors.ts'
import { administratorAtHost } from '#base/own-user.ts'
import { suggest } from '#base/suggest.ts'
import { refuseWrongClock } from '#desired/issue-times.ts'
import type { Emit } from '#engine/events.ts'
import { refuse } from '#engine/refuse.ts'
import { casWithoutKey, withPendingCa } from '#pki/takeback/generations.ts'
import { recordNames } from '#preflight/unfinished.ts'
import { checkUnshared } from '#preflight/unshared.ts'
import { confirmQuorumImpact } from '#session/confirm.ts'
import { beginOperation } from '#session/operation/record.ts'
import type { BeforeRun, OperationPlan } from '#session/operation/run.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { presentFiles } from '#session/stages/scope.ts'
import { checkAdoptedCas, namedCas, refuseOtherCas, type CaOptions } from '../conversion/given-cas.ts'
import type { ConsentOptions } from '../differences/consent.ts'
import { accessChanges, askForAccessChanges, confirmTakeback } from './consent.ts'
import { assembleHostsPki, lastSurvivors } from './hosts-pki.ts'
import { knownCas } from './known-cas.ts'
import { obstacleToChanges, refuseMissingSigner, refuseOtherPki, usesTls } from './obstacles.ts'
import { readKeysOnHosts, rebuild, rebuiltStore, takeBackWithoutTls, type Sources } from './rebuild.ts'
import { reportTakeback } from './report.ts'
import { takebackStages, takingBack } from './run.ts'

type Options = ChangeOptions & ConsentOptions & CaOptions

/**
 * Plans a takeback: rebuilding the controller's lost directory `pki/` from the hosts of a cluster that etcd-deploy has
 * set up. If the key of a CA is lost too, the members get a new CA beside it, and restart. `givenKeyPairs` are the CAs
 * whose keys the user has named on the command line.
 *
 * Two cases need no plan. If the hosts cannot be changed yet, this rebuilds `pki/` at once and returns `'unfinished'`.
 * Without TLS, it does all the work at once and returns undefined.
 */
export async function planTakeback(
  session: Session,
  options: Options,
  { observed, resumedRecord, unfinished: unfinishedRecord, given: givenKeyPairs }: BeforeRun & Pick<Sources, 'given'>,
): Promise<OperationPlan | 'unfinished' | undefined> {
  const { cluster } = session
  if (session.on !== undefined) throw usageError('a cluster is taken back as a whole', 'leave out --on')
  // If the hosts keep a copy of `pki/` (the shared state) of which the inventory knows nothing, the user must fetch
  // that instead.
  refuse(session, checkUnshared(cluster, observed))
  // An old or partly rebuilt `pki/` may exist.
  const store = await session.state.openPkiToSign()
  const sources = { observed, given: givenKeyPairs, keys: await readKeysOnHosts(session, observed) }
  if (!usesTls(cluster, observed)) return takeBackWithoutTls(session, store, sources).then(() => undefined)
  // The CAs that count without a majority of the hosts: those of an old `pki/`, and those on the command line, with a
  // key or without one (`namedCas`).
  const vouchedFor = knownCas(store, [...givenKeyPairs.map(({ certificate }) => certificate), ...namedCas(options)])
  const {
    pki: hostsPki,
    members,
    unconfirmed,
    warnings,
  } = await assembleHostsPki(cluster, observed, sources.keys, vouchedFor)
  // For warnings, `refuse` only prints.
  refuse(session, warnings)
  const keySources = { authorities: store?.authorities ?? [], given: givenKeyPairs, signer: cluster.pki.signer }
  refuseOtherPki(store, hostsPki.formed.clusterId, hostsPki.generations)
  // A generation is one set of CAs. An interrupted takeback may have created one that the hosts do not have yet.
  const pki = { ...hostsPki, generations: withPendingCa(hostsPki.generations, store) }
  refuseOtherCas(
    givenKeyPairs,
    pki.generations.flatMap((cas) => Object.values(cas).map((certificate) => ({ certificate }))),
  )
  // `pki.present` is the generation that has signed most certificates of the members.
  refuseMissingSigner(pki, casWithoutKey(pki.present, keySources))
  // An unfinished operation is an obstacle only if it is not the takeback that this run resumes.
  const obstacle = obstacleToChanges(
    cluster,
    observed,
    pki,
    unfinishedRecord === resumedRecord ? undefined : unfinishedRecord,
  )
  // A CA whose key is lost needs a new CA beside it, which is added only if the hosts can be changed now.
  const keylessCas = obstacle === undefined ? casWithoutKey(pki.generations.at(-1) ?? pki.present, keySources) : []
  const changesOfAccess = accessChanges(store, {
    lost: keylessCas,
    unconfirmed,
    survivors: lastSurvivors(cluster, observed),
  })
  const takebackTime = new Date().toISOString()
  const ask = async (): Promise<void> => {
    await askForAccessChanges(session, changesOfAccess, options)
    // An interrupted takeback was confirmed when it began.
    if (store?.records.isTakingBack !== true) await confirmTakeback(session)
  }
  if (obstacle !== undefined) {
    await ask()
    await rebuild(session, pki, { ...sources, addsCa: false, at: takebackTime })
    session.emit({ type: 'warning', ...obstacle, next: [obstacle.next, `then run again: ${suggest`adopt --convert`}`] })
    return 'unfinished'
  }
  const runSettings = takingBack(observed)
  return {
    record: resumedRecord ?? beginOperation({ name: 'adopt', args: {}, finish: suggest`adopt --convert` }),
    check: async () => {
      if (keylessCas.length > 0) refuseWrongClock(observed, cluster.tls.leafDays)
      // `pki/` is not rebuilt yet. So check only the files that the hosts have now (`presentFiles`), and hide the
      // warnings about `pki/`.
      const quiet = { ...session, emit: withoutPkiWarnings(session.emit) }
      await refuseEarly(quiet, observed, {
        ...runSettings,
        scope: presentFiles,
        on: members,
        operation: recordNames(unfinishedRecord),
      })
      return checkAdoptedCas(
        cluster,
        // The key is neither from the user (`given`) nor on a host (`at`).
        keylessCas.map((certificate) => ({ certificate, given: undefined, at: undefined })),
      )
    },
    ask: async () => {
      await ask()
      const restarts = { names: [...members], why: 'to trust a new CA' }
      if (keylessCas.length > 0) await confirmQuorumImpact(session, options, restarts, observed)
    },
    snapshot: keylessCas.length > 0 ? { of: session, needs: 'quorum' } : undefined,
    run: async (_, about) => {
      await rebuild(session, pki, { ...sources, addsCa: keylessCas.length > 0, at: takebackTime })
      const stages = takebackStages({ at: takebackTime, by: administratorAtHost() })
      return runStages({ ...session, on: members }, stages, options, { ...about, ...runSettings })
    },
    report: async () => {
      const newStore = await rebuiltStore(session)
      await newStore.records.endTakeback()
      reportTakeback(session, newStore, members)
    },
  }
}

function withoutPkiWarnings(emit: Emit): Emit {
  return (event) => {
    if (event.type !== 'warning' || event.code?.startsWith('pki-') !== true) emit(event)
  }
}
