import { exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest, suggestAsIs } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { refusalOn } from '#engine/problem.ts'
import type { FoundEtcd } from '#found/etcd.ts'
import { findEtcd } from '#found/find-etcd.ts'
import { observeMembers } from '#found/observe-members.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { beginOperation } from '#session/operation/record.ts'
import { runOperation, type BeforeRun, type OperationOptions, type Plan } from '#session/operation/run.ts'
import { withSession, type Session } from '#session/session.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { ownChange, someMembers } from '#session/stages/scope.ts'
import { adopting } from '../change.ts'
import { askForConsent, withAccepted, type ConsentOptions } from '../differences/consent.ts'
import { accessOption, compareMembers, futurePki } from '../differences/differences.ts'
import { compareDirectories } from '../differences/directories.ts'
import { expiredPeers } from '../obstacles/expired-peers.ts'
import { checkFoundHosts } from '../obstacles/preflight.ts'
import { foundCas } from '../survey/found-cas.ts'
import { obstaclesOf, pairsOf } from '../survey/found-members.ts'
import { asksForUser, installRootCertificate, lendRootCertificate } from '../survey/root-certificate.ts'
import { refuseUnread } from '../survey/unread-hosts.ts'
import { needsTakeback } from '../takeback/need.ts'
import { planTakeback } from '../takeback/plan.ts'
import { reportAftermath } from './aftermath.ts'
import { checkHealth, checkName, checkWithoutLogin } from './checks.ts'
import { confirmConversion } from './confirm.ts'
import { checkFoundCas, givenCas, refuseHalfGiven, refuseOtherCas, type CaOptions } from './given-cas.ts'
import { preparePki } from './import-certificates.ts'
import { keepBinaries } from './keep-binaries.ts'
import { securePeerUrl } from './secure-peer-url.ts'

export interface ConvertOptions extends OperationOptions, ConsentOptions, CaOptions {}

const operationName = 'adopt'

/**
 * Converts the inventory's members that another tool has set up, or takes back a cluster whose `pki/` is lost. The same
 * command resumes after an interruption.
 */
export function convert(options: ConvertOptions): Promise<ExitCode> {
  return withSession({ command: 'adopt --convert' }, options, async (session) => {
    refuseHalfGiven(options, { needsKey: false })
    let members = { cluster: session.cluster, isRootLent: false }
    let isTakeback = false
    let isUnfinished = false
    const code = await runOperation(session, options, {
      name: operationName,
      // A record from a host needs no confirmation: it has no arguments, and `decide` asks the user again.
      confirmClaim: () => ({}),
      cancellation: { undo: () => Promise.resolve() },
      observe: async () => {
        const { observed, ...read } = await observeAsRoot(session, options)
        members = read
        isTakeback =
          unconverted(session.cluster, observed).length === 0 &&
          (await needsTakeback(session.cluster, observed, await session.state.openPki(), await givenCas(options)))
        return observed
      },
      target: () => ({ takesBack: isTakeback }),
      decide: async (found) => {
        if (!isTakeback) return decide({ ...session, cluster: members.cluster }, options, { ...found, ...members })
        const plan = await planTakeback(session, options, { ...found, given: await givenCas(options) })
        isUnfinished = plan === 'unfinished'
        return plan === 'unfinished' ? undefined : plan
      },
    })
    return isUnfinished ? exitCode.differs : code
  })
}

async function observeAsRoot(
  session: Session,
  options: ConvertOptions,
): Promise<{ cluster: Cluster; observed: ObservedState; isRootLent: boolean }> {
  const { cluster, observed } = await observeMembers(session)
  refuseHalfGiven(options, { needsKey: unconverted(cluster, observed).length > 0 })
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
  const { cluster, emit } = session
  const open = unconverted(cluster, observed).filter((name) => session.on?.has(name) !== false)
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
  const compared = [compareMembers(cluster, pairs, pki), compareDirectories(cluster, etcds, observed)]
  const differences = compared.flatMap((each) => each.differences)
  const renewed = pki.canIssue && open.length === 1 ? open[0] : undefined
  const obstacles = [
    ...compared.flatMap((each) => each.obstacles),
    ...expiredPeers(all, { memberCount: cluster.nodes.length, renewed }, new Date()),
  ]
  const finish = suggest`adopt --convert ${differences.some(({ access }) => access !== undefined) && accessOption}`
  return {
    record:
      own ??
      beginOperation({
        name: operationName,
        args: {},
        finish,
      }),
    check: async () => {
      const problems = [
        ...checkName(session, observed),
        ...checkFoundCas(cluster, cas),
        ...[...obstaclesOf(cluster, etcds, observed), ...obstacles].flatMap(({ member, message, next }) =>
          refusalOn(member, { message, next }),
        ),
        ...(await checkHealth(session, observed, own !== undefined)),
      ]
      // The general checks would describe an obstacle a second time, with advice that is not for a found member.
      if (problems.some(({ warning }) => warning !== true)) return problems
      return [...problems, ...checkFoundHosts(cluster, etcds.keys(), observed)]
    },
    // The run itself gets the binaries, as it can fall back to those of the hosts.
    needs: { secrets: own === undefined },
    ask: async () => {
      if (pairs.length > 0) await askForConsent(session, differences, options, finish)
      if (own !== undefined && (wasClaimed !== true || etcds.size === 0)) return
      await confirmConversion(session, options, { open, etcds, cas, observed })
    },
    snapshot: { of: session, hasNoBackups: true },
    run: async (_, about) => {
      await preparePki(session, store, { etcds: all, given, observed })
      const withBinaries = etcds.size === 0 ? session : await keepBinaries(session, etcds, observed)
      const ready = isRootLent ? await installRootCertificate(withBinaries, observed) : withBinaries
      await securePeerUrl(session, observed)
      const { default: playbook } = await import('../../../../playbooks/adopt.ts')
      const accepted = { ...ready, cluster: withAccepted(ready.cluster, differences) }
      const scope = session.on === undefined ? ownChange : someMembers
      return runStages(accepted, playbook.stages, options, { ...adopting, ...about, scope, mayLackUnits: false })
    },
    report: async (after, outcome) => reportAftermath(after, etcds, outcome.observed, options.json !== true),
  }
}

function unconverted(cluster: Cluster, observed: ObservedState): NodeName[] {
  return reachedHosts(observed).flatMap(([name, on]) =>
    on.found !== undefined || on.files.has(layoutOf(cluster).adopting) ? [name] : [],
  )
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
