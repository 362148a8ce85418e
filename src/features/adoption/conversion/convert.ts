import { refusedError, type ExitCode } from '#base/errors.ts'
import { suggest, suggestAsIs } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import { refusalOn, warningOn, type Problem } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'
import { starterText } from '#etcd/found-member.ts'
import { revocationsOf } from '#found/admission.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import { findEtcd } from '#found/find-etcd.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { warnOfV2Keys } from '#observe/data/v2-keys.ts'
import { isHealthy, memberList } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { crlTimes } from '#pki/revocation/crl-times.ts'
import { confirmQuorumImpact, notConfirmed } from '#session/confirm.ts'
import { beginOperation } from '#session/operation/record.ts'
import { runOperation, type BeforeRun, type OperationOptions, type Plan } from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { checkSameData } from '#session/stages/same-data.ts'
import { adopting } from '../change.ts'
import { askForConsent, withAccepted, type ConsentOptions } from '../differences/consent.ts'
import { accessOption, compareMembers, futurePki } from '../differences/differences.ts'
import { hostNotes } from '../obstacles/host-obstacles.ts'
import { unkeptSettings } from '../obstacles/unkept.ts'
import { foundCas } from '../survey/found-cas.ts'
import { obstaclesOf, pairsOf } from '../survey/found-members.ts'
import { asksForUser, installRootCertificate, lendRootCertificate } from '../survey/root-certificate.ts'
import { refuseUnread } from '../survey/unread-hosts.ts'
import { reportAftermath } from './aftermath.ts'
import { checkFoundCas, givenCas, refuseHalfGiven, refuseOtherCas, type CaOptions } from './given-cas.ts'
import { importCertificates } from './import-certificates.ts'
import { keepBinaries } from './keep-binaries.ts'
import { securePeerUrl } from './secure-peer-url.ts'

export interface ConvertOptions extends OperationOptions, ConsentOptions, CaOptions {}

const operationName = 'adopt'

/** Converts the inventory's members that another tool has set up. The same command resumes after an interruption. */
export function convert(options: ConvertOptions): Promise<ExitCode> {
  return withSession({ command: 'adopt --convert' }, options, async (session) => {
    refuseHalfGiven(options)
    let members = { cluster: session.cluster, isRootLent: false }
    return runOperation(session, options, {
      name: operationName,
      // A record from a host needs no confirmation: it has no arguments, and `decide` asks the user again.
      confirmClaim: () => ({}),
      cancellation: { undo: () => Promise.resolve() },
      observe: async () => {
        const { observed, ...read } = await observeAsRoot(session, options)
        members = read
        return observed
      },
      decide: (found) => decide({ ...session, cluster: members.cluster }, options, { ...found, ...members }),
    })
  })
}

async function observeAsRoot(
  session: Session,
  options: ConvertOptions,
): Promise<{ cluster: Cluster; observed: ObservedState; isRootLent: boolean }> {
  const { cluster, observed } = await observeMembers(session)
  if (!asksForUser(observed)) return { cluster, observed, isRootLent: false }
  const annotated = { ...session, cluster }
  const etcds = await foundEtcds(annotated, [...observed.hosts.keys()])
  const check = () => checkWithoutLogin(annotated, etcds, observed)
  const lent = await lendRootCertificate(annotated, { etcds, observed, given: await givenCas(options), check })
  if (lent === undefined) return { cluster, observed, isRootLent: false }
  return { ...(await observeMembers({ ...session, cluster: lent })), isRootLent: true }
}

async function decide(
  session: Session,
  options: ConvertOptions,
  { observed, own, wasClaimed, isRootLent }: BeforeRun & { isRootLent: boolean },
): Promise<Plan | undefined> {
  const { cluster, emit, ask } = session
  const open = reachedHosts(observed).flatMap(([name, on]) =>
    (on.found !== undefined || on.files.has(layoutOf(cluster).adopting)) && session.on?.has(name) !== false
      ? [name]
      : [],
  )
  const store = await session.state.openPkiToSign()
  // A run that was interrupted at its end must still remove its record.
  if (open.length === 0 && own === undefined) {
    refuseUnread(observed, session.on ?? observed.hosts.keys())
    refuseNothingFound(observed)
    emit({ type: 'note', message: 'all members run as units of etcd-deploy already' })
    return undefined
  }
  const etcds = await foundEtcds(session, open)
  const given = await givenCas(options)
  // Members that are not converted now need their certificates too, and their hosts may have the key of the CA.
  const others =
    store === undefined
      ? [...observed.hosts.keys()].filter((name) => !etcds.has(name) && reached(observed, name) !== undefined)
      : []
  const all = new Map([...etcds, ...(await foundEtcds(session, others))])
  const cas = store === undefined ? foundCas(all, given) : []
  refuseOtherCas(given, cas)
  const pairs = pairsOf(cluster, etcds, observed)
  const pki = futurePki(cluster, [...all.values()], { store, given })
  const { differences, obstacles } = compareMembers(cluster, pairs, pki)
  const finish = suggest`adopt --convert ${differences.some(({ access }) => access !== undefined) && accessOption}`
  return {
    record:
      own ??
      beginOperation({
        name: operationName,
        args: {},
        finish,
      }),
    check: async () => [
      ...checkName(session, observed),
      ...checkFoundCas(cluster, cas),
      ...[...obstaclesOf(cluster, etcds, observed), ...obstacles].flatMap(({ member, message, next }) =>
        refusalOn(member, { message, next }),
      ),
      ...(await checkHealth(session, observed, own !== undefined)),
    ],
    // The run itself gets the binaries, as it can fall back to those of the hosts.
    needs: { secrets: own === undefined },
    ask: async () => {
      if (pairs.length > 0) await askForConsent(session, differences, options, finish)
      if (own !== undefined && (wasClaimed !== true || etcds.size === 0)) return
      warnOfV2Keys(session, observed)
      for (const message of hostNotes(etcds)) emit({ type: 'note', message })
      const keys = cas.flatMap(({ at, given: key }) => (at === undefined || key ? [] : [`${at.key} on ${at.name}`]))
      const which = keys.length > 1 ? 'keys of its CAs' : 'key of its CA'
      const copies = keys.length === 0 ? '' : `, and copy the ${which} (${keys.join(', ')}) to ${cluster.pki.dir}`
      const question = `Convert ${open.join(', ')}, one member after the other, with the same data${copies}?`
      if ([...etcds.values()].some(({ starter }) => starter.kind === 'manifest'))
        emit({
          type: 'note',
          message:
            'each kube-apiserver is without its store while the member of its host is converted, for up to a minute',
        })
      if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
      await confirmQuorumImpact(session, options, { names: open, why: 'to convert it' }, observed)
    },
    snapshot: { of: session, hasNoBackups: true },
    run: async (_, about) => {
      if (store === undefined) {
        const clusterId = reachedHosts(observed).flatMap(([, on]) => on.etcd?.clusterId ?? [])[0]
        if (clusterId === undefined) throw refusedError({ message: 'no member tells the ID of the cluster' })
        await importCertificates(session, all, { clusterId, given })
      } else if (cluster.tls.mode !== 'off')
        await store.revoke(revocationsOf(all.values()), crlTimes(cluster, new Date()))
      const signing = cluster.pki.signer && (await session.state.openPkiToSign())
      if (signing !== undefined)
        await new ClusterPki({ cluster, state: session.state, emit }).signAhead(signing, observed)
      const withBinaries = etcds.size === 0 ? session : await keepBinaries(session, etcds, observed)
      const ready = isRootLent ? await installRootCertificate(withBinaries, observed) : withBinaries
      await securePeerUrl(session, observed)
      const { default: playbook } = await import('../../../../playbooks/adopt.ts')
      const accepted = { ...ready, cluster: withAccepted(ready.cluster, differences) }
      const may = session.on === undefined ? 'change' : 'change some'
      return runStages(accepted, playbook.stages, options, { ...adopting, ...about, may })
    },
    report: async (after, outcome) => reportAftermath(after, etcds, outcome.observed, options.json !== true),
  }
}

/** Runs the checks that need no login to etcd, before the CA key is read to issue a certificate for root. */
async function checkWithoutLogin(
  session: Session,
  all: ReadonlyMap<NodeName, FoundEtcd>,
  observed: ObservedState,
): Promise<void> {
  const { cluster } = session
  const etcds = new Map([...all].filter(([name]) => session.on?.has(name) !== false))
  const obstacles = [
    // The missing login is no obstacle, as the certificate will provide it.
    ...obstaclesOf(cluster, etcds, observed, false),
    ...pairsOf(cluster, etcds, observed).flatMap(({ node, member }) => unkeptSettings(cluster, node, member)),
  ]
  refuse(session, [
    ...checkName(session, observed),
    ...obstacles.flatMap(({ member, message, next }) => refusalOn(member, { message, next })),
  ])
}

async function foundEtcds(session: Session, names: readonly NodeName[]): Promise<ReadonlyMap<NodeName, FoundEtcd>> {
  const found = await Promise.all(
    names.map(async (name): Promise<[NodeName, FoundEtcd][]> => {
      const pid = session.cluster.nodes.find((node) => node.name === name)?.found?.pid
      const own = (await findEtcd(session, name, layoutOf(session.cluster).adminDir)).find((etcd) => etcd.pid === pid)
      return own === undefined ? [] : [[name, own]]
    }),
  )
  return new Map(found.flat())
}

function refuseNothingFound(observed: ObservedState): void {
  if (reachedHosts(observed).some(([, on]) => on.process !== undefined || on.formed !== undefined)) return
  throw refusedError({
    message: 'no host runs an etcd with the data directory of the inventory',
    next: `to write the inventory of a running cluster: ${suggestAsIs`adopt ADDRESS`}`,
  })
}

/**
 * Refuses a `service.name` equal to the previous unit's name. Our unit would overwrite the unit that a rollback needs.
 */
function checkName({ cluster }: Session, observed: ObservedState): Problem[] {
  return reachedHosts(observed).flatMap(([name, { found }]) =>
    found?.starter.kind === 'unit' && found.starter.name === `${cluster.service.name}.service`
      ? refusalOn(name, {
          message: `its etcd runs ${starterText(found.starter)}, and the inventory gives the same name to the unit of etcd-deploy`,
          next: `set another name in the inventory: service: { name: 'etcd-${cluster.name}' }`,
        })
      : [],
  )
}

/** No member may be stopped while another is down. However, a resumed conversion may have stopped one itself. */
async function checkHealth(session: Session, observed: ObservedState, isResumed: boolean): Promise<Problem[]> {
  const { cluster } = session
  // Only converted members can reclaim space, so a full quota must not prevent the conversion.
  const full = activeAlarms(observed).filter(({ kind }) => kind === 'NOSPACE')
  const alarms = activeAlarms(observed).filter(({ kind }) => kind !== 'NOSPACE')
  const unhealthy = cluster.nodes.filter(({ name }) => !isHealthy(reached(observed, name)))
  const unlisted = (memberList(observed) ?? []).length - cluster.nodes.length
  return [
    ...(full.length === 0
      ? []
      : [
          warningOn(cluster.name, {
            message: 'the quota is used up, so etcd rejects writes (alarm NOSPACE)',
            next: `after the conversion: ${suggest`space --reclaim`}`,
          }),
        ]),
    ...(alarms.length === 0
      ? []
      : refusalOn(cluster.name, {
          message: `etcd has an active alarm: ${[...new Set(alarms.map(({ kind }) => kind))].join(', ')}`,
          next: `see the steps to clear it with: ${suggest`status`}`,
        })),
    ...(isResumed
      ? []
      : unhealthy.flatMap(({ name }) =>
          refusalOn(name, {
            message: 'the member is not healthy, and a conversion needs all members',
            next: [`see why with: ${suggest`status`}`, `if its host is lost: ${suggest`member remove ${name}`}`],
          }),
        )),
    ...(unlisted > 0
      ? refusalOn(cluster.name, {
          message: `etcd has ${unlisted} more member${unlisted === 1 ? '' : 's'} than the inventory`,
          next: `compare them with: ${suggest`member list`}`,
        })
      : []),
    ...(isResumed ? [] : await checkSameData(session, observed)),
  ]
}
