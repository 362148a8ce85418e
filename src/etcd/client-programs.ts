/**
 * What etcd-deploy knows about a program that uses etcd, such as kube-apiserver. The command `endpoints`, the messages
 * about clients and docs/clients.md are based on it.
 */
export interface ClientProgram {
  title: string
  /** Matches the usual names of its client certificate, user or role. */
  names: RegExp
  /** The setting that takes the endpoints, and its format. */
  endpoints: { setting: string; format: 'URLs with commas' | 'URLs with spaces' | 'list of URLs' | 'HOST:PORT' }
  /** What the running program needs before it uses a changed file or setting. */
  needs: Readonly<Record<ClientChange, ClientAction>>
  /** True if it replaces its endpoints by the client URLs in etcd's member list. */
  followsMembers?: true
  /** The usual directory of its certificate files. */
  directory?: string
  /**
   * How it logs in as a user of etcd. `gateway`: it uses etcd's JSON gateway, which accepts only a password, and only a
   * certificate without a common name. Absent if the program reads and writes no keys.
   */
  login?: 'certificate' | 'gateway' | 'either'
  /** Where it writes its keys by default. */
  prefix?: string
  /** Several installations or components share `prefix`, and each needs only a part of the keys below it. */
  sharesPrefix?: true
  /** A permission that it needs outside `prefix`. */
  alsoNeeds?: { access: 'read' | 'readWrite'; prefix: string; why: string }
  /** It calls etcd's Status API, which some releases allow only for the role root. */
  callsStatus?: true
  /** Matches the key prefixes to which its etcd role usually grants access. */
  keys?: RegExp
  /** It compacts etcd's history itself. */
  compacts?: true
  /** Its first release that logs in again when a change of users or roles has outdated its signed token. */
  renewsTokenSince?: string
  /** Warnings that the command `endpoints --for PROGRAM` prints beside the settings. */
  caveats?: readonly string[]
}

/** What can change for a client: the CA that it trusts, its own certificate, or an address, port or scheme of etcd. */
export type ClientChange = 'ca' | 'certificate' | 'endpoints'

/** `nothing`: the program reads the file again for each new connection. */
export type ClientAction = 'nothing' | 'reload' | 'restart'

/** etcd's library for Go reads the certificate at each handshake, but the CA only once. */
const goLibrary = { ca: 'restart', certificate: 'nothing', endpoints: 'restart' } as const
const reloads = { ca: 'reload', certificate: 'reload', endpoints: 'reload' } as const
const kubernetes = {
  needs: goLibrary,
  login: 'certificate',
  prefix: '/registry/',
  keys: /^\/registry(\/|$)/,
  compacts: true,
} as const

const table = {
  etcdctl: {
    title: 'etcdctl',
    names: /etcdctl/i,
    endpoints: { setting: 'ETCDCTL_ENDPOINTS', format: 'URLs with commas' },
    needs: goLibrary,
    login: 'either',
  },
  'kube-apiserver': {
    ...kubernetes,
    title: 'kube-apiserver',
    names: /apiserver|kubernetes/i,
    endpoints: { setting: '--etcd-servers', format: 'URLs with commas' },
    directory: '/etc/kubernetes/pki/etcd',
  },
  kubeadm: {
    ...kubernetes,
    title: 'kube-apiserver of kubeadm',
    names: /kubeadm/i,
    endpoints: { setting: 'etcd.external.endpoints', format: 'list of URLs' },
    directory: '/etc/kubernetes/pki/etcd',
    caveats: [
      'for a running Kubernetes, also change --etcd-servers in /etc/kubernetes/manifests/kube-apiserver.yaml, and the ConfigMap kubeadm-config',
      'kubeadm reset empties /var/lib/etcd, also if etcd is external: on the host of a member, add --skip-phases=remove-etcd-member',
    ],
  },
  k3s: {
    ...kubernetes,
    title: 'K3s',
    names: /k3s/i,
    endpoints: { setting: '--datastore-endpoint', format: 'URLs with commas' },
    directory: '/etc/rancher/k3s/etcd',
    caveats: ['keep a copy of /var/lib/rancher/k3s/server/token: without it, K3s cannot use restored data'],
  },
  patroni: {
    title: 'Patroni',
    names: /patroni/i,
    endpoints: { setting: 'etcd3.hosts', format: 'HOST:PORT' },
    // A reload of Patroni applies only a new user and password, so new endpoints need a restart.
    needs: { ca: 'nothing', certificate: 'nothing', endpoints: 'restart' },
    followsMembers: true,
    directory: '/etc/patroni/etcd',
    login: 'gateway',
    prefix: '/service/',
    sharesPrefix: true,
    keys: /^\/(service|pg)(\/|$)/,
    renewsTokenSince: '3.2.0',
    caveats: ['variables such as PATRONI_ETCD3_HOSTS override the file: remove them from the environment of Patroni'],
  },
  apisix: {
    title: 'APISIX',
    names: /apisix/i,
    endpoints: { setting: 'deployment.etcd.host', format: 'list of URLs' },
    needs: reloads,
    directory: '/usr/local/apisix/conf/etcd',
    login: 'gateway',
    prefix: '/apisix/',
    alsoNeeds: { access: 'read', prefix: '/apisix', why: 'reads its prefix without the last slash' },
    caveats: [
      'the variable APISIX_DEPLOYMENT_ETCD_HOST overrides deployment.etcd.host: remove it from the environment of APISIX',
    ],
  },
  milvus: {
    title: 'Milvus',
    names: /milvus/i,
    endpoints: { setting: 'etcd.endpoints', format: 'HOST:PORT' },
    needs: { ca: 'restart', certificate: 'restart', endpoints: 'restart' },
    directory: '/milvus/configs/etcd',
    login: 'either',
    prefix: 'by-dev/',
    alsoNeeds: { access: 'readWrite', prefix: 'woodpecker/', why: 'has keys of its log Woodpecker outside rootPath' },
    caveats: ['the variable ETCD_ENDPOINTS overrides etcd.endpoints: remove it from the environment of Milvus'],
  },
  cilium: {
    title: 'Cilium',
    names: /cilium/i,
    endpoints: { setting: 'endpoints', format: 'list of URLs' },
    needs: goLibrary,
    directory: '/var/lib/etcd-secrets',
    login: 'either',
    prefix: 'cilium/',
    keys: /^cilium(\/|$)/,
    callsStatus: true,
    caveats: ['these settings belong in the file that the kvstore option etcd.config names'],
  },
  calico: {
    title: 'Calico',
    names: /calico/i,
    endpoints: { setting: 'ETCD_ENDPOINTS', format: 'URLs with commas' },
    needs: goLibrary,
    directory: '/etc/calico/etcd',
    login: 'either',
    prefix: '/calico/',
    sharesPrefix: true,
    caveats: ['the CNI plugin has its own copy of these settings, such as etcd_endpoints in /etc/cni/net.d'],
  },
  coredns: {
    title: 'CoreDNS',
    names: /coredns/i,
    endpoints: { setting: 'endpoint', format: 'URLs with spaces' },
    // The `reload` plugin of CoreDNS does nothing while the Corefile is unchanged, so new certificate files need a
    // restart.
    needs: { ca: 'restart', certificate: 'restart', endpoints: 'reload' },
    directory: '/etc/coredns/etcd',
    login: 'either',
  },
  haproxy: {
    title: 'haproxy',
    names: /haproxy/i,
    endpoints: { setting: 'server', format: 'HOST:PORT' },
    needs: reloads,
    directory: '/etc/haproxy/etcd',
  },
} as const satisfies Record<string, ClientProgram>

export type ProgramName = keyof typeof table

export const clientPrograms: Readonly<Record<ProgramName, ClientProgram>> = table

export const programNames = Object.keys(table).filter((name): name is ProgramName => Object.hasOwn(table, name))

/** Guesses the program from the name of a client certificate, user or role. */
export function programCalled(name: string): ClientProgram | undefined {
  return Object.values(clientPrograms).find(({ names }) => names.test(name))
}

/** Only a restart is sure to work for an unknown program. */
export function actionFor(program: ClientProgram | undefined, change: ClientChange): ClientAction {
  return program?.needs[change] ?? 'restart'
}
