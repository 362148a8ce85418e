import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { cfsslCa } from '../../integration/support/foreign-ca.ts'
import { hostOutput, labHost } from '../../lab/lab.ts'
import { LabError } from '../../lab/process.ts'
import { preparePkiTools } from '../../lab/releases/pki-tools.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import type { UnmanagedKind } from '../found.ts'
import { copyFiles, installRelease, startUnit, writeFiles } from '../on-hosts.ts'
import { untilAnswering } from '../until-answering.ts'

const ssl = '/etc/etcd'

/**
 * A guide for a K3s with an external etcd of one member on the same host. The data directory is relative, an earlier one is left over,
 * and the member list contradicts the flags: they changed after the first start.
 */
export const k3s: UnmanagedKind = {
  async build([host]) {
    const tools = await preparePkiTools()
    if (host === undefined || 'reason' in tools) throw new LabError('this cluster needs a host and cfssl')
    const { address } = labHost(host)
    const ca = await cfsslCa(tools, mkdtempSync(join(tmpdir(), 'found-k3s-')), { algo: 'ecdsa', size: 256 })
    const server = await ca.server('server', ['127.0.0.1', address, 'localhost', host])
    const client = await ca.client('client')
    await installRelease(host, labRelease['3.4'], '/usr/bin')
    await copyFiles(host, {
      [`${ssl}/ca.pem`]: ca.cert,
      [`${ssl}/server.pem`]: server.cert,
      [`${ssl}/client.pem`]: client.cert,
    })
    await copyFiles(host, { [`${ssl}/server-key.pem`]: server.key, [`${ssl}/client-key.pem`]: client.key }, '600')
    // The guide keeps the CA in the home of the person who follows it.
    await copyFiles(host, { '/home/deploy/cfssl/ca.pem': ca.cert, '/home/deploy/cfssl/ca-key.pem': ca.key }, '600')
    for (const flags of [[], first, last]) {
      await writeFiles(host, { '/etc/systemd/system/etcd.service': unit(flags) })
      await startUnit(host, 'etcd')
      await hostOutput(host, 'until [ -d /default.etcd/member/snap ] && ss -ltn | grep -q :2379; do sleep 0.2; done')
      if (flags !== last) await hostOutput(host, 'sleep 2; systemctl stop etcd')
    }
    await writeFiles(host, relay(address))
    await startUnit(host, 'relay.socket')
    const cluster = { endpoints: [`https://${address}:12379`], tls: { ca: ca.cert, ...client } }
    await untilAnswering(cluster)
    return cluster
  },
}

const first = [
  '--name infra0 --data-dir infra0',
  `--cert-file=${ssl}/server.pem --key-file=${ssl}/server-key.pem`,
  '--advertise-client-urls=https://127.0.0.1:2379 --listen-client-urls=https://127.0.0.1:2379',
]

const last = [
  '--name infra0 --data-dir infra0',
  '--client-cert-auth=false',
  `--trusted-ca-file=${ssl}/ca.pem`,
  `--cert-file=${ssl}/server.pem`,
  `--key-file=${ssl}/server-key.pem`,
  '--listen-client-urls=https://127.0.0.1:2379',
  '--listen-peer-urls=http://127.0.0.1:2380',
  '--advertise-client-urls=https://127.0.0.1:2379',
  '--initial-cluster=http://127.0.0.1:2380',
  '--initial-advertise-peer-urls=https://127.0.0.1:2380',
]

function unit(flags: readonly string[]): string {
  return `[Unit]
Description=etcd for K3s
After=network.target
StartLimitIntervalSec=0

[Service]
Type=simple
Restart=always
RestartSec=1
User=root
ExecStart=${['/usr/bin/etcd', ...flags].join(' \\\n  ')}

[Install]
WantedBy=multi-user.target
`
}

/** etcd listens only on loopback. This relay is no part of the guide, but lets the clients of a test reach it. */
function relay(address: string): Record<string, string> {
  return {
    '/etc/systemd/system/relay.socket': `[Socket]\nListenStream=${address}:12379\n\n[Install]\nWantedBy=sockets.target\n`,
    '/etc/systemd/system/relay.service': '[Service]\nExecStart=/lib/systemd/systemd-socket-proxyd 127.0.0.1:2379\n',
  }
}
