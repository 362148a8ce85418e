import { placeText } from '#base/place-text.ts'
import type { Secret } from '#base/secret.ts'
import { layoutOf } from '#deployed/layout.ts'
import { memberEnv } from '#deployed/member-env.ts'
import { deployedUnit } from '#deployed/service/deployed-unit.ts'
import { etcdctlWrapper } from '#deployed/service/etcdctl-wrapper.ts'
import { unitText } from '#deployed/service/unit.ts'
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
import { certificateFiles, trustTexts, type NamedRequest } from './certificate-requests.ts'
import { desiredFeatureFiles } from './feature-files.ts'
import type { BroughtBinaries } from './fetch-binaries.ts'
import { differing, textFile, type DesiredFile } from './file.ts'
import type { Formation } from './formation.ts'
import { dialedName } from './local-dial.ts'
import { withOpenLocalhost } from './open-localhost.ts'
import { admittingPeers } from './peer-port.ts'
import { currentSettings, pendingProtections, protectedNode } from './protections.ts'
import { gatewayVariables } from './signed-certificates.ts'
import type { DesiredMember } from './state.ts'

export interface WorkOut {
  cluster: Cluster
  observed: ObservedState
  formation: Formation
  joins?: NodeName | undefined
  /** Undefined in `plan` if `pki/` does not exist yet: placeholders are used instead. */
  store: PkiStore | undefined
  peerName?: PeerNameStage | undefined
  /** Certificates that `plan` does not issue. */
  due: readonly Pick<NamedRequest, 'kind' | 'name'>[]
  /** Undefined in `plan` if the binaries are not downloaded yet. */
  brought: BroughtBinaries | undefined
  /** The secrets among the files of features, by their paths. */
  secrets?: ReadonlyMap<string, Secret>
  additions?: readonly Additions[]
  isRestore?: boolean
  turnsOnProtections?: boolean | undefined
}

/** Computes the files of each reachable host from the inventory, `pki/` and the facts about the host. */
export function desiredMembers(input: WorkOut): ReadonlyMap<NodeName, DesiredMember> {
  const { cluster, observed, formation, turnsOnProtections } = input
  const hosts = new Map(reachedHosts(observed))
  const pending =
    formation.kind === 'bootstrap' || turnsOnProtections === true ? [] : pendingProtections(cluster, observed)
  return new Map(
    cluster.nodes.flatMap((declared) => {
      const host = hosts.get(declared.name)
      if (host === undefined) return []
      const node = protectedNode(
        cluster,
        withOpenLocalhost(cluster, declared, host),
        pending,
        currentSettings(cluster, host),
      )
      return [[node.name, desiredMember(input, node, host)] as const]
    }),
  )
}

function desiredMember(
  {
    cluster: all,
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
  }: WorkOut,
  node: Node,
  host: ReachedHost,
): DesiredMember {
  const cluster = clusterOn(all, node)
  const at = layoutOf(cluster)
  const architecture = host.architecture ?? 'amd64'
  const unit = unitText(cluster, node, host.systemd)
  const trust = trustTexts(store)
  const running = host.process?.environment['DEPLOYED_UNIT']
  const dialed = dialedName(node, store?.leaf(memberLeafName(cluster, node.name), 'server')?.certificate)
  // With a signer, the scripts on a host read this name when they run, as a renewal may change it.
  const isFixed = dialed !== undefined && cluster.tls.mode !== 'off' && cluster.pki.signer === undefined
  const local = isFixed ? { ...node, dialed } : node
  const featureFiles = desiredFeatureFiles(cluster, local, secrets)
  const before = host.files.get(at.env)?.text
  // The scripts of features name no writer. If this revision replaces one, the environment file must tell older ones so.
  const isTakenOver =
    writerOf(before ?? '')?.revision !== thisWriter.revision &&
    differing(host, Object.values(featureFiles).flat()).length > 0
  const started = {
    unit,
    deployedUnit: deployedUnit(cluster, node, { systemd: host.systemd, running }),
    before: isTakenOver ? undefined : before,
  }
  // Members that start together wait 7 s for each other's hashes, in vain. Those of a restore have the same data.
  const first =
    isRestore === true
      ? { ...node, settings: withValue(node.settings, checkAtStart, undefined, cluster.version) }
      : node
  const env = (state: 'new' | 'existing') =>
    memberEnv(cluster, admittingPeers(state === 'new' ? first : node, all, peerName), {
      state,
      token: formation.token,
      ...(node.name === joins && host.process === undefined && { initialCluster: listedCluster(all, node, observed) }),
      architecture,
      trust,
      added: {
        ...gatewayVariables(cluster, store),
        ...Object.fromEntries(additions.flatMap(({ environment }) => Object.entries(environment))),
      },
      ...started,
    })
  const readable = { mode: 0o640, owner: 'root', group: cluster.service.group }
  const now = env(formation.kind === 'formed' ? 'existing' : 'new')
  return {
    node,
    binaries: brought === undefined ? missingBinaries(cluster, host) : (brought.get(architecture) ?? []),
    certificates: [...certificateFiles(cluster, node, store, due), ...additions.flatMap(({ keys }) => keys)],
    wrapper: textFile(at.wrapper, etcdctlWrapper(cluster, local), { mode: 0o755, owner: 'root', group: 'root' }),
    env: textFile(at.env, now.text, readable),
    envOnceFormed: textFile(at.env, env('existing').text, readable),
    unit: textFile(at.unit, unit, { mode: 0o644, owner: 'root', group: 'root' }),
    featureFiles,
    // oxlint-disable-next-line typescript/no-deprecated
    backup: featureFiles['backups'] ?? [],
    environment: now.environment,
  }
}

/**
 * etcd refuses a new member if one peer URL in its initial-cluster differs from the member list. During `tls enable` and
 * `change-ip`, a member may be listed with either scheme and address. No other text of the list is used.
 */
function listedCluster(cluster: Cluster, own: Node, observed: ObservedState): string {
  const entries = cluster.nodes.map((node) => {
    const places = [node, ...(node.formerly === undefined ? [] : [node.formerly])].map(({ peer }) => placeText(peer))
    const listed = node.name === own.name ? [] : (memberOfNode(cluster, node.name, observed)?.peerUrls ?? [])
    const url = listed.find((each) => places.some((place) => [`http://${place}`, `https://${place}`].includes(each)))
    return `${node.name}=${url ?? peerUrl(cluster, node)}`
  })
  return entries.join(',')
}

/** Placeholders for `plan`, if the host needs binaries that are not downloaded yet. */
function missingBinaries(cluster: Cluster, host: ReachedHost): DesiredFile[] {
  const at = layoutOf(cluster)
  const isPushed = pushedVersion(cluster, host) === cluster.version
  const content = { kind: 'file' as const, path: '', size: 0, sha256: unknownChecksum }
  return [at.etcd, at.etcdctl]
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

/** Has the form of a checksum, so that the predicted file equals the desired one. */
const unknownChecksum = '0'.repeat(64)
