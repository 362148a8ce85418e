import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { installDocker } from '../docker/install.ts'
import type { UnmanagedCluster, UnmanagedKind } from '../found.ts'
import { copyFiles, installRelease, printed, startUnit, writeFiles } from '../on-hosts.ts'
import { newOpensslCa, type OpensslCa } from '../openssl-ca.ts'
import { settingsText } from '../settings-text.ts'
import { untilAnswering } from '../until-answering.ts'

const version = labRelease['3.5']
const ssl = '/etc/ssl/etcd/ssl'
const hundredYears = 36_500

interface Member {
  host: NodeName
  name: string
  address: string
}

/**
 * The files that kubespray 2.31 leaves with `etcd_deployment_type: host`, by its role `etcd`
 * (https://github.com/kubernetes-sigs/kubespray).
 */
export const kubespray: UnmanagedKind = {
  async build(hosts) {
    const { members, ca } = await prepare(hosts, onHost)
    await Promise.all(members.map(async (member) => startMember(member, members, main)))
    return finished(members, ca, main)
  },
}

/** With `etcd_deployment_type: docker` the unit runs a script with the name of etcd, which starts a container. */
export const kubesprayDocker: UnmanagedKind = {
  async build(hosts) {
    const { members, ca } = await prepare(hosts, inDocker)
    await Promise.all(members.map(async (member) => startMember(member, members, docker)))
    return finished(members, ca, docker)
  },
}

/** The second cluster on the hosts of `kubespray`, which exists with `etcd_events_cluster_enabled`. */
export const kubesprayEvents: UnmanagedKind = {
  async build(hosts) {
    const { members, ca } = await prepare(hosts, onHost)
    for (const which of [main, events]) {
      await Promise.all(members.map(async (member) => startMember(member, members, which)))
    }
    await finished(members, ca, main)
    return finished(members, ca, events)
  },
}

interface Which {
  /** Of the unit, the settings and the data. */
  name: string
  suffix: string
  client: number
  peer: number
  unit: (member: Member) => string
}

const main: Which = { name: 'etcd', suffix: '', client: 2379, peer: 2380, unit: () => unit('etcd') }
const docker: Which = { ...main, unit: ({ name }) => dockerUnit(name) }
const events: Which = {
  name: 'etcd-events',
  suffix: '-events',
  client: 2383,
  peer: 2382,
  unit: () => unit('etcd-events'),
}

async function onHost({ host }: Member): Promise<void> {
  await installRelease(host, version, '/usr/local/bin')
}

async function inDocker({ host, name }: Member): Promise<void> {
  const image = await installDocker(host, version)
  await installRelease(host, version, '/usr/local/bin')
  await writeFiles(host, { '/usr/local/bin/etcd': dockerScript(name, image) }, '750')
}

async function prepare(
  hosts: readonly NodeName[],
  install: (member: Member) => Promise<void>,
): Promise<{ members: Member[]; ca: OpensslCa }> {
  const members = hosts.map((host, index) => ({ host, name: `etcd${index + 1}`, address: labHost(host).address }))
  const ca = await newOpensslCa('/CN=etcd-ca', hundredYears)
  const certificates = await allCertificates(ca, members)
  await Promise.all(
    members.map(async (member) => {
      const { host } = member
      await install(member)
      await copyFiles(host, certificates, '640')
      const account = 'useradd --system --no-create-home --shell /sbin/nologin etcd'
      await hostOutput(host, `${account} && chown -R etcd:root ${ssl} && chmod 700 ${ssl}`)
    }),
  )
  return { members, ca }
}

async function startMember(member: Member, members: readonly Member[], which: Which): Promise<void> {
  await writeSettings(member, members, which, 'new')
  await startUnit(member.host, which.name)
}

async function writeSettings(
  member: Member,
  members: readonly Member[],
  which: Which,
  state: 'new' | 'existing',
): Promise<void> {
  const variables = { ...settings(member, members, which), ETCD_INITIAL_CLUSTER_STATE: state }
  await writeFiles(member.host, { [`/etc/${which.name}.env`]: settingsText(variables) }, '640')
  await writeFiles(member.host, { [`/etc/systemd/system/${which.name}.service`]: which.unit(member) })
}

async function finished(members: readonly Member[], ca: OpensslCa, which: Which): Promise<UnmanagedCluster> {
  const { cert, key } = await ca.issue(`client${which.suffix}`, {
    ...everyName(members),
    subject: '/CN=etcd-admin-client',
  })
  const endpoints = members.map(({ address }) => `https://${address}:${which.client}`)
  const cluster = { endpoints, tls: { ca: ca.cert, cert, key } }
  await untilAnswering(cluster)
  return {
    ...cluster,
    later: {
      // The role writes both files again and restarts the unit. It also issues new certificates, which is left out here.
      'kubespray run': async (host) => {
        const member = members.find((each) => each.host === host)
        if (member !== undefined) await writeSettings(member, members, which, 'existing')
        const commands = ['daemon-reload', `enable ${which.name}`, `restart ${which.name}`]
        return printed(host, commands.map((command) => `systemctl ${command}`).join(' && '))
      },
    },
  }
}

/** All hosts have the keys of all members and of the CA. */
async function allCertificates(ca: OpensslCa, members: readonly Member[]): Promise<Record<string, string>> {
  const files: Record<string, string> = { [`${ssl}/ca.pem`]: ca.cert, [`${ssl}/ca-key.pem`]: ca.key }
  for (const { host } of members) {
    for (const purpose of ['member', 'admin', 'node']) {
      const file = `${purpose}-${host}`
      const pair = await ca.issue(file, { ...everyName(members), subject: `/CN=etcd-${file}` })
      files[`${ssl}/${file}.pem`] = pair.cert
      files[`${ssl}/${file}-key.pem`] = pair.key
    }
  }
  return files
}

function everyName(members: readonly Member[]): { names: string[]; days: number } {
  const service = ['etcd.kube-system.svc.cluster.local', 'etcd.kube-system.svc', 'etcd.kube-system', 'etcd']
  const memberNames = members.flatMap(({ host, address }) => [host, address])
  return { names: ['localhost', '127.0.0.1', '::1', ...memberNames, ...service], days: hundredYears }
}

function settings(
  { host, name, address }: Member,
  members: readonly Member[],
  { name: unitName, suffix, client, peer }: Which,
): Record<string, string> {
  const cert = `${ssl}/member-${host}.pem`
  const key = `${ssl}/member-${host}-key.pem`
  return {
    ETCD_DATA_DIR: `/var/lib/${unitName}`,
    ETCD_ADVERTISE_CLIENT_URLS: `https://${address}:${client}`,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: `https://${address}:${peer}`,
    ETCD_METRICS: 'basic',
    ETCD_LISTEN_CLIENT_URLS: `https://${address}:${client},https://127.0.0.1:${client}`,
    ETCD_ELECTION_TIMEOUT: '5000',
    ETCD_HEARTBEAT_INTERVAL: '250',
    ETCD_INITIAL_CLUSTER_TOKEN: suffix === '' ? 'k8s_etcd' : 'k8s_events_etcd',
    ETCD_LISTEN_PEER_URLS: `https://${address}:${peer}`,
    ETCD_NAME: name + suffix,
    ETCD_PROXY: 'off',
    ETCD_INITIAL_CLUSTER: members.map((each) => `${each.name}${suffix}=https://${each.address}:${peer}`).join(','),
    ETCD_AUTO_COMPACTION_RETENTION: '8',
    ETCD_SNAPSHOT_COUNT: '100000',
    ETCD_QUOTA_BACKEND_BYTES: '2147483648',
    ETCD_MAX_REQUEST_BYTES: '1572864',
    ETCD_TRUSTED_CA_FILE: `${ssl}/ca.pem`,
    ETCD_CERT_FILE: cert,
    ETCD_KEY_FILE: key,
    ETCD_CLIENT_CERT_AUTH: 'true',
    ETCD_PEER_TRUSTED_CA_FILE: `${ssl}/ca.pem`,
    ETCD_PEER_CERT_FILE: cert,
    ETCD_PEER_KEY_FILE: key,
    ETCD_PEER_CLIENT_CERT_AUTH: 'True',
    ...(suffix === '' ? onlyMain(host) : {}),
  }
}

function onlyMain(host: NodeName): Record<string, string> {
  return {
    ETCD_LOG_LEVEL: 'info',
    ETCD_MAX_SNAPSHOTS: '5',
    ETCD_MAX_WALS: '5',
    ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: 'True',
    ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL: '5s',
    ETCDCTL_ENDPOINTS: 'https://127.0.0.1:2379',
    ETCDCTL_CACERT: `${ssl}/ca.pem`,
    ETCDCTL_KEY: `${ssl}/admin-${host}-key.pem`,
    ETCDCTL_CERT: `${ssl}/admin-${host}.pem`,
  }
}

function unit(name: string): string {
  return service(name, 'Type=notify')
}

function dockerUnit(container: string): string {
  const docker = '/usr/bin/docker'
  return service('etcd', `ExecStartPre=-${docker} rm -f ${container}\nExecStop=${docker} stop ${container}`)
}

/** Only what matters for an adoption. */
function service(name: string, more: string): string {
  const start = `EnvironmentFile=/etc/${name}.env\nExecStart=/usr/local/bin/etcd\nRestart=always\nRestartSec=10`
  return `[Unit]\nAfter=network.target docker.service\n\n[Service]\n${start}\n${more}\n\n[Install]\nWantedBy=multi-user.target\n`
}

/** Without the limits for memory and IO, which need control groups. */
function dockerScript(container: string, image: string): string {
  const mounts = ['/etc/ssl/certs:/etc/ssl/certs:ro', `${ssl}:${ssl}:ro`, '/var/lib/etcd:/var/lib/etcd:rw']
  const options = [
    '--restart=on-failure:5 --env-file=/etc/etcd.env --net=host',
    ...mounts.map((mount) => `-v ${mount}`),
    `--name=${container}`,
  ]
  return `#!/bin/bash\n/usr/bin/docker run ${options.join(' ')} ${image} /usr/local/bin/etcd "$@"\n`
}
