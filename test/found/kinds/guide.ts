import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { cfsslCa, type ForeignCa } from '../../integration/support/foreign-ca.ts'
import { hostOutput, labHost } from '../../lab/lab.ts'
import { LabError } from '../../lab/process.ts'
import { preparePkiTools } from '../../lab/releases/pki-tools.ts'
import type { UnmanagedCluster, UnmanagedKind } from '../found.ts'
import { copyFiles, installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { untilAnswering } from '../until-answering.ts'

export interface GuideOptions {
  version?: string
  /** `shared` is one certificate for all members. The default is a certificate for each. */
  certificates?: 'shared' | 'none'
  /** The first host normally keeps the key of the CA. */
  caKey?: 'deleted'
  /** Turns on etcd's auth. The client certificate then has CN=root. */
  auth?: true
  /** A WAL directory of its own. */
  wal?: string
  /** The settings are in a YAML file instead of flags. */
  configFile?: true
}

const ssl = '/etc/etcd/ssl'

/** Most guides lead to this: all flags in a unit, cfssl's certificates, and etcd as root. */
export function guide(options: GuideOptions = {}): UnmanagedKind {
  const { version = '3.5.30', certificates, caKey, auth, wal, configFile } = options
  const scheme = certificates === 'none' ? 'http' : 'https'
  return {
    async build(hosts) {
      const members = hosts.map((host, index) => ({ host, name: `infra${index}`, address: labHost(host).address }))
      const initialCluster = members.map(({ name, address }) => `${name}=${scheme}://${address}:2380`).join(',')
      const ca = certificates === 'none' ? undefined : await newCa()
      const all = [...members.map(({ address }) => address), '127.0.0.1', 'localhost']
      const shared = certificates === 'shared' ? await ca?.member('etcd', all) : undefined
      await Promise.all(
        members.map(async ({ host, name, address }, index) => {
          await installRelease(host, version, '/usr/local/bin')
          const pair = shared ?? (await ca?.member(name, [address, '127.0.0.1', 'localhost', name]))
          if (ca !== undefined && pair !== undefined) {
            await copyFiles(host, { [`${ssl}/ca.pem`]: ca.cert, [`${ssl}/etcd.pem`]: pair.cert })
            await copyFiles(host, { [`${ssl}/etcd-key.pem`]: pair.key }, '600')
            if (index === 0 && caKey === undefined) await copyFiles(host, { [`${ssl}/ca-key.pem`]: ca.key }, '600')
          }
          const flags = {
            name,
            'data-dir': `/var/lib/etcd/${name}`,
            ...(wal === undefined ? {} : { 'wal-dir': wal }),
            'listen-peer-urls': `${scheme}://${address}:2380`,
            'initial-advertise-peer-urls': `${scheme}://${address}:2380`,
            'listen-client-urls': `${scheme}://${address}:2379,${scheme}://127.0.0.1:2379`,
            'advertise-client-urls': `${scheme}://${address}:2379`,
            'initial-cluster': initialCluster,
            'initial-cluster-token': 'etcd-cluster-1',
            'initial-cluster-state': 'new',
            ...(pair === undefined ? {} : tlsFlags),
          }
          const path = '/etc/etcd/etcd.yaml'
          if (configFile) await writeFiles(host, { [path]: yaml(flags) })
          await writeFiles(host, {
            '/etc/systemd/system/etcd.service': unit(configFile ? { 'config-file': path } : flags),
          })
          await startUnit(host, 'etcd')
        }),
      )
      const client = await ca?.client(auth ? 'root' : 'client')
      const cluster: UnmanagedCluster = {
        endpoints: members.map(({ address }) => `${scheme}://${address}:2379`),
        ...(ca && client ? { tls: { ca: ca.cert, ...client } } : {}),
      }
      await untilAnswering(cluster)
      const [first] = hosts
      if (auth && first !== undefined) await hostOutput(first, enableAuth(scheme))
      return cluster
    },
  }
}

async function newCa(): Promise<ForeignCa> {
  const tools = await preparePkiTools()
  if ('reason' in tools) throw new LabError(`cfssl: ${tools.reason}`)
  return cfsslCa(tools, mkdtempSync(join(tmpdir(), 'found-guide-')), { algo: 'rsa', size: 2048 })
}

const tlsFlags = {
  'client-cert-auth': 'true',
  'trusted-ca-file': `${ssl}/ca.pem`,
  'cert-file': `${ssl}/etcd.pem`,
  'key-file': `${ssl}/etcd-key.pem`,
  'peer-client-cert-auth': 'true',
  'peer-trusted-ca-file': `${ssl}/ca.pem`,
  'peer-cert-file': `${ssl}/etcd.pem`,
  'peer-key-file': `${ssl}/etcd-key.pem`,
}

function unit(flags: Record<string, string>): string {
  const lines = Object.entries(flags).map(([flag, value]) => `  --${flag}=${value}`)
  return `[Unit]
Description=etcd
After=network-online.target
Wants=network-online.target

[Service]
Type=notify
User=root
ExecStart=/usr/local/bin/etcd \\
${lines.join(' \\\n')}
Restart=always
RestartSec=5
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`
}

/** In the file, the settings for TLS are in sections and have shorter names. */
function yaml(flags: Record<string, string>): string {
  const section = (prefix: string): string =>
    Object.entries(tlsFlags)
      .filter(([flag]) => flag in flags && flag.startsWith('peer-') === (prefix !== ''))
      .map(([flag, value]) => `  ${flag.slice(prefix.length)}: ${value}\n`)
      .join('')
  const others = Object.entries(flags).filter(([flag]) => !(flag in tlsFlags))
  return `${others.map(([flag, value]) => `${flag}: ${value}\n`).join('')}
client-transport-security:
${section('')}peer-transport-security:
${section('peer-')}`
}

function enableAuth(scheme: string): string {
  const identity = scheme === 'https' ? `--cacert ${ssl}/ca.pem --cert ${ssl}/etcd.pem --key ${ssl}/etcd-key.pem` : ''
  const etcdctl = `ETCDCTL_API=3 etcdctl --endpoints ${scheme}://127.0.0.1:2379 ${identity}`
  return ['user add root:secret', 'user grant-role root root', 'auth enable']
    .map((command) => `${etcdctl} ${command}`)
    .join(' && ')
}
