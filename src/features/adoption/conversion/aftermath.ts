import { manual } from '#base/manual.ts'
import { socketAddressText } from '#base/place-text.ts'
import { suggest } from '#base/suggest.ts'
import { starterText } from '#etcd/found-member.ts'
import { caKeyOf } from '#found/access.ts'
import { issuerOf, peerIssuerOf } from '#found/admission.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { installerOf } from './installer.ts'
import { holdPackages, renewApiserverClient } from './offers.ts'

/**
 * The closing report of a conversion, in which members that another tool had set up became units of etcd-deploy. It
 * says which commands of that tool could still destroy the cluster, what its clients need, and where the CA's key has
 * copies. It also offers to put packages on hold and to renew the client certificate of kube-apiserver. `etcds`
 * describes the members as they ran before.
 */
export async function reportAftermath(
  session: Session,
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>,
  observed: ObservedState,
  printsText: boolean,
): Promise<void> {
  const { cluster, emit, answer } = session
  // `found` is set on a host where the previous tool still runs the member.
  const unconverted = reachedHosts(observed).flatMap(([name, hostState]) =>
    hostState.found === undefined ? [] : [name],
  )
  if (unconverted.length > 0)
    emit({
      type: 'note',
      message: `not converted yet: ${unconverted.join(', ')}; continue with: ${suggest`adopt --convert`}`,
    })
  const store = await session.state.openPkiToSign()
  const packages = [
    ...new Set(reachedHosts(observed).flatMap(([, hostState]) => (hostState.packages ?? []).map(({ name }) => name))),
  ]
  const isHeld = await holdPackages(session, packages)
  const isKubeadm = [...etcds.values()].map(installerOf).includes('kubeadm')
  const isRenewed = isKubeadm && store !== undefined && (await renewApiserverClient(session, store, observed))
  for (const { message, next } of dangers([...etcds.values()], { packages, isHeld, isRenewed }))
    emit({ type: 'warning', message, next })
  // `printsText` is false with `--json`. Then stdout is only for JSON, so the YAML goes into a note.
  if (isKubeadm && printsText) answer(kubeadmConfig(cluster))
  else if (isKubeadm) emit({ type: 'note', message: kubeadmConfig(cluster) })
  const caKeyCopies = [...etcds].flatMap(([name, etcd]) => {
    const cas = [issuerOf(etcd), peerIssuerOf(etcd)].filter((ca) => ca !== undefined)
    return cas.flatMap((ca) => caKeyOf(etcd, ca) ?? []).map(({ key }) => `${name}: ${key}`)
  })
  if (store !== undefined && !store.canIssue)
    emit({
      type: 'warning',
      message: `the key of the CA is lost, so the present certificates cannot be renewed${firstExpiry(etcds)}`,
      next: [`replace the CA before that day, without downtime: ${suggest`rotate-certs --ca`}`],
    })
  else if (caKeyCopies.length > 0)
    emit({
      type: 'note',
      message: `copies of the key of the CA remain on the hosts (${caKeyCopies.join('; ')}); delete them when no other tool needs them`,
    })
  emit({
    type: 'note',
    message: `to return a member to its previous tool: ${suggest`adopt --revert ${[...etcds.keys()][0] ?? 'NODE'}`}`,
  })
}

function firstExpiry(etcds: ReadonlyMap<NodeName, UnmanagedEtcd>): string {
  const times = [...etcds.values()].flatMap(({ certificates }) =>
    certificates.flatMap(({ chain }) => chain.filter(({ isCa }) => !isCa).map(({ notAfter }) => notAfter.getTime())),
  )
  // A resumed run may find all members converted already.
  return times.length === 0
    ? ''
    : `; the first one expires on ${new Date(Math.min(...times)).toISOString().slice(0, 10)}`
}

interface Danger {
  message: string
  next: string[]
}

/** Commands of the previous tools that delete data or start a second etcd. */
function dangers(
  all: readonly UnmanagedEtcd[],
  { packages, isHeld, isRenewed }: { packages: readonly string[]; isHeld: boolean; isRenewed: boolean },
): Danger[] {
  const tools = new Set(all.map(installerOf))
  const isKubeadm = tools.has('kubeadm')
  const isKubespray = tools.has('kubespray')
  const isEtcdadm = tools.has('etcdadm')
  return [
    ...(packages.length === 0
      ? []
      : [
          {
            message: `a purge of the package ${packages.join(', ')} deletes /var/lib/etcd, even while the member runs`,
            next: isHeld
              ? ['it is on hold now, so apt asks before a purge, but dpkg --purge does not']
              : [`keep it: ${suggest`exec --sudo -- apt-mark hold ${packages}`}`],
          },
        ]),
    ...(isKubeadm
      ? [
          {
            message:
              'kubeadm still takes etcd for its own: kubeadm reset would delete the data, and kubeadm upgrade fails',
            next: [
              'replace etcd.local in the ConfigMap kube-system/kubeadm-config by the lines below',
              isRenewed
                ? `renew the client certificate of kube-apiserver every year: ${manual('docs/adopt.md#kubeadm')}`
                : `kubeadm no longer renews apiserver-etcd-client: ${manual('docs/adopt.md#kubeadm')}`,
              'before a kubeadm reset of a host: --skip-phases=remove-etcd-member',
            ],
          },
        ]
      : []),
    ...(isKubespray
      ? [
          {
            // The conversion has masked that unit, but Ansible overwrites the link that masks it.
            message: 'a later run of kubespray writes its unit etcd.service again, and tries to start it',
            next: ['prevent that in its inventory: etcd_cluster_setup: false'],
          },
        ]
      : []),
    ...(isEtcdadm
      ? [
          {
            message: 'etcdadm reset would delete the data and the certificates',
            next: ['remove the program etcdadm from the hosts'],
          },
        ]
      : []),
    ...(packages.length === 0 && !isKubeadm && !isKubespray && !isEtcdadm && all[0] !== undefined
      ? [
          {
            message: `the previous etcd ran ${starterText(all[0].starter)}: a tool that manages it could still change or delete the data`,
            next: ['remove scripts and playbooks that install it; a drop-in only keeps its unit from starting etcd'],
          },
        ]
      : []),
  ]
}

/** The part of kubeadm's ClusterConfiguration that describes an etcd which kubeadm does not manage. */
function kubeadmConfig({ nodes, tls }: Cluster): string {
  const scheme = tls.mode === 'off' ? 'http' : 'https'
  const urls = nodes.map(({ client }) => `      - ${scheme}://${socketAddressText(client)}\n`)
  return `etcd:
  external:
    endpoints:
${urls.join('')}    caFile: /etc/kubernetes/pki/etcd/ca.crt
    certFile: /etc/kubernetes/pki/apiserver-etcd-client.crt
    keyFile: /etc/kubernetes/pki/apiserver-etcd-client.key
`
}
