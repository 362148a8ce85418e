import { socketAddressText } from '#base/place-text.ts'
import type { Secret } from '#base/secret.ts'
import { layoutOf } from '#deployed/layout.ts'
import { memberEnv } from '#deployed/member-env.ts'
import { deployedUnit } from '#deployed/service/deployed-unit.ts'
import { etcdctlWrapper } from '#deployed/service/etcdctl-wrapper.ts'
import { replacedCheckScript } from '#deployed/service/replaced-check.ts'
import { managedHeader, unitText } from '#deployed/service/unit.ts'
import { thisWriter, writerOf } from '#deployed/service/written-by.ts'
import { checkAtStart, withValue } from '#etcd/settings/protections.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { memberOfNode } from '#observe/members.ts'
import { isAsPushed, pushedVersion } from '#observe/pushed-binaries.ts'
import { reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import type { PeerNameStage } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Additions } from './additions.ts'
import { memberLeafName } from './certificate-names.ts'
import { certificateFiles, trustBundleTexts, type NamedRequest } from './certificate-requests.ts'
import { desiredFeatureFiles } from './feature-files.ts'
import type { BinariesToPush } from './fetch-binaries.ts'
import { differing, textFile, type DesiredFile } from './file.ts'
import type { BootstrapState } from './formation.ts'
import { dialedName } from './local-dial.ts'
import { withOpenLocalhost } from './open-localhost.ts'
import { admittingPeers } from './peer-port.ts'
import { currentSettings, pendingProtections, protectedNode } from './protections.ts'
import { desiredProofs } from './replacement-proofs.ts'
import { gatewayVariables } from './signed-certificates.ts'
import type { DesiredMember } from './state.ts'

/** Everything from which the files of the members are computed. `plan` is the command that only previews changes. */
export interface DesiredMembersInput {
  cluster: Cluster
  observed: ObservedState
  /** Whether the cluster must be bootstrapped, or exists already (`formed`). */
  formation: BootstrapState
  /** The member that this run adds. */
  joins?: NodeName | undefined
  /** The CA and the certificates in `pki/`. Undefined in `plan` before they exist: placeholders are used instead. */
  store: PkiStore | undefined
  /** Set if peer certificates get a common name that only members have; `required` if the peer port admits no other. */
  peerName?: PeerNameStage | undefined
  /** Certificates that are due, but that `plan` does not issue. They get placeholders too. */
  due: readonly Pick<NamedRequest, 'kind' | 'name'>[]
  /** The binaries to push, by architecture. Undefined in `plan` if they are not downloaded yet. */
  brought: BinariesToPush | undefined
  /** The secrets among the files of features, by their paths. */
  secrets?: ReadonlyMap<string, Secret>
  /** Keys and environment variables that features add to every member. */
  additions?: readonly Additions[]
  /** The cluster is bootstrapped with the data of a snapshot. */
  isRestore?: boolean
  /** The run may turn on default settings, such as corruption checks, that the running members still lack. */
  turnsOnProtections?: boolean | undefined
}

/** Computes the files of each reachable host from the inventory, `pki/` and the facts about the host. */
export function desiredMembers(input: DesiredMembersInput): ReadonlyMap<NodeName, DesiredMember> {
  const { cluster, observed, formation, turnsOnProtections } = input
  const hosts = new Map(reachedHosts(observed))
  // Protections are etcd settings that are on by default, such as corruption checks. Those that an existing cluster
  // still lacks stay off, unless this run may turn them on.
  const protectionsLeftOff =
    formation.kind === 'bootstrap' || turnsOnProtections === true ? [] : pendingProtections(cluster, observed)
  return new Map(
    cluster.nodes.flatMap((declared) => {
      const host = hosts.get(declared.name)
      if (host === undefined) return []
      // Earlier releases of etcd-deploy let a node at `localhost` listen on all addresses. `withOpenLocalhost` keeps
      // that for such a member; `protectedNode` adds the protections to its settings.
      const node = protectedNode(
        cluster,
        withOpenLocalhost(cluster, declared, host),
        protectionsLeftOff,
        currentSettings(cluster, host),
      )
      return [[node.name, desiredMember(input, node, host)] as const]
    }),
  )
}

function desiredMember(
  {
    cluster: wholeCluster,
    observed,
    joins,
    formation,
    store,
    peerName,
    due,
    brought,
    secrets = new Map(),
    additions = [],
    isRestore,
  }: DesiredMembersInput,
  node: Node,
  host: ReachedHost,
): DesiredMember {
  // The cluster with this node's own paths.
  const cluster = clusterOn(wholeCluster, node)
  const layout = layoutOf(cluster)
  const architecture = host.architecture ?? 'amd64'
  const unit = unitText(cluster, node, host.systemd)
  const trustedCas = trustBundleTexts(store)
  // `DEPLOYED_…` variables record what the process was started with, so that a change of it causes a restart.
  const runningUnit = host.process?.environment['DEPLOYED_UNIT']
  // Scripts on a host connect to their own member at its local address. If the server certificate lacks that address,
  // they must use one of its names instead.
  const localName = dialedName(node, store?.leaf(memberLeafName(cluster, node.name), 'server')?.certificate)
  // That name is written into the scripts, unless an external CA (`signer`) issues the certificate. A renewal may then
  // change the name, so the scripts read it when they run.
  const isLocalNameFixed = localName !== undefined && cluster.tls.mode !== 'off' && cluster.pki.signer === undefined
  const nodeForScripts = isLocalNameFixed ? { ...node, dialed: localName } : node
  const featureFiles = desiredFeatureFiles(cluster, nodeForScripts, secrets)
  const existingEnv = host.files.get(layout.env)?.text
  // A line of the environment file names the revision of etcd-deploy that wrote it, and an older etcd-deploy asks
  // before it overwrites the files of a newer one. That line is normally copied from the existing file (`before`). It
  // must be updated if this run replaces a feature's file, such as the backup script, which has no such line of its
  // own.
  const replacesOtherRevision =
    writerOf(existingEnv ?? '')?.revision !== thisWriter.revision &&
    differing(host, Object.values(featureFiles).flat()).length > 0
  const envOptions = {
    unit,
    deployedUnit: deployedUnit(cluster, node, { systemd: host.systemd, running: runningUnit }),
    before: replacesOtherRevision ? undefined : existingEnv,
  }
  // Skip the corruption check at the first start of a restore. All members have the same data, and those that start
  // together would wait 7 s for each other's hashes in vain.
  const nodeAtBootstrap =
    isRestore === true
      ? { ...node, settings: withValue(node.settings, checkAtStart, undefined, cluster.version) }
      : node
  const envFor = (state: 'new' | 'existing') =>
    memberEnv(cluster, admittingPeers(state === 'new' ? nodeAtBootstrap : node, wholeCluster, peerName), {
      state,
      token: formation.token,
      // A new member that has not started yet needs the peer URLs exactly as etcd lists them.
      ...(node.name === joins &&
        host.process === undefined && { initialCluster: initialClusterForJoin(wholeCluster, node, observed) }),
      architecture,
      trust: trustedCas,
      added: {
        ...gatewayVariables(cluster, store),
        ...Object.fromEntries(additions.flatMap(({ environment }) => Object.entries(environment))),
      },
      ...envOptions,
    })
  const envRights = { mode: 0o640, owner: 'root', group: cluster.service.group }
  const desiredEnv = envFor(formation.kind === 'formed' ? 'existing' : 'new')
  const proofs = desiredProofs(cluster, node.name, { store, observed, token: formation.token })
  return {
    node,
    binaries: brought === undefined ? missingBinaries(cluster, host) : (brought.get(architecture) ?? []),
    certificates: [...certificateFiles(cluster, node, store, due, proofs), ...additions.flatMap(({ keys }) => keys)],
    wrapper: textFile(layout.wrapper, etcdctlWrapper(cluster, nodeForScripts), {
      mode: 0o755,
      owner: 'root',
      group: 'root',
    }),
    env: textFile(layout.env, desiredEnv.text, envRights),
    envOnceFormed: textFile(layout.env, envFor('existing').text, envRights),
    unit: textFile(layout.unit, unit, { mode: 0o644, owner: 'root', group: 'root' }),
    replacedCheck: textFile(layout.replacedCheck, `${managedHeader(cluster)}\n${replacedCheckScript}`, envRights),
    featureFiles,
    environment: desiredEnv.environment,
  }
}

/**
 * Builds `initial-cluster` for a new member, which etcd refuses if one peer URL differs from the member list. During
 * `tls enable` and `change-ip`, a member may be listed with either scheme and either address. A URL from the list is
 * used only if it is one of these.
 */
function initialClusterForJoin(cluster: Cluster, newNode: Node, observed: ObservedState): string {
  const entries = cluster.nodes.map((node) => {
    const endpoints = [node, ...(node.formerly === undefined ? [] : [node.formerly])].map(({ peer }) =>
      socketAddressText(peer),
    )
    const listed = node.name === newNode.name ? [] : (memberOfNode(cluster, node.name, observed)?.peerUrls ?? [])
    const url = listed.find((each) =>
      endpoints.some((endpoint) => [`http://${endpoint}`, `https://${endpoint}`].includes(each)),
    )
    return `${node.name}=${url ?? peerUrl(cluster, node)}`
  })
  return entries.join(',')
}

/** Placeholders for `plan`, if the host needs binaries that are not downloaded yet. */
function missingBinaries(cluster: Cluster, host: ReachedHost): DesiredFile[] {
  const layout = layoutOf(cluster)
  const isPushed = pushedVersion(cluster, host) === cluster.version
  const content = { kind: 'file' as const, path: '', size: 0, sha256: unknownChecksum }
  return [layout.etcd, layout.etcdctl]
    .filter((path) => !isPushed || !isAsPushed(cluster, host, path))
    .map((path) => ({
      path,
      mode: 0o755,
      owner: 'root',
      group: 'root',
      shows: 'binary',
      content,
    }))
}

/**
 * Stands for the SHA-256 of a binary that is not downloaded yet. It must have a valid form, so that the file that
 * `plan` predicts equals the desired one.
 */
const unknownChecksum = '0'.repeat(64)
